package help

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// shortFormKey is the annotation that holds a command's name at the top level.
const shortFormKey = "short-form"

// SetShortForm records that c, which is grouped under a noun, also runs as `salvor NAME`.
func SetShortForm(c *cobra.Command, name string) {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[shortFormKey] = name
}

// ShortPath returns the shortest command line that runs c: "salvor resume" for `salvor case resume`.
func ShortPath(c *cobra.Command) string {
	if name, ok := c.Annotations[shortFormKey]; ok {
		return c.Root().Name() + " " + name
	}
	if !c.HasParent() {
		return c.Name()
	}
	return ShortPath(c.Parent()) + " " + c.Name()
}

// Listed reports whether the help of c's parent lists c. At the top level, only commands in a group
// are listed. The others are not Hidden, so they keep suggestions, completion and man pages.
func Listed(c *cobra.Command) bool {
	return !c.Hidden && (c.Parent() != c.Root() || c.GroupID != "")
}

// installUsage makes the usage name a command's short form, and omit the unlisted subcommands.
func installUsage(root *cobra.Command) {
	standard := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		for _, sub := range c.Commands() {
			if !sub.Hidden && !Listed(sub) {
				sub.Hidden = true
				defer func() { sub.Hidden = false }()
			}
		}
		defer PlainSwitches(c.LocalFlags(), c.InheritedFlags())()
		var b strings.Builder
		out := c.OutOrStderr()
		c.SetOut(&b)
		err := standard(c)
		c.SetOut(out)
		usage := b.String()
		if short := ShortPath(c); short != c.CommandPath() {
			usage = strings.Replace(usage, "\n\n", "\n\nShort form:\n  "+short+"\n\n", 1)
		}
		fmt.Fprint(out, usage)
		return err
	})
}
