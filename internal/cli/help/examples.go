package help

import (
	_ "embed" // for examples.txt
	"strings"

	"github.com/spf13/cobra"
)

//go:embed examples.txt
var examples string

// Example returns c's section of examples.txt, or "" if it has none.
func Example(c *cobra.Command) string {
	_, rest, _ := strings.Cut(examples, "\n["+ShortPath(c)+"]\n")
	section, _, _ := strings.Cut(rest, "\n[")
	return strings.TrimRight(section, "\n")
}
