package flags

import "github.com/spf13/cobra"

// Alias adds a hidden second name for c's flag name, so that scripts which use it keep working.
// The two share their value, but pflag's Changed reports each name separately.
func Alias(c *cobra.Command, name, alias string) {
	f := *c.Flags().Lookup(name)
	f.Name, f.Shorthand, f.Hidden = alias, "", true
	c.Flags().AddFlag(&f)
}
