package help

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
)

// ManCommand returns the hidden command that writes the man pages for a release.
func ManCommand() *cobra.Command {
	return &cobra.Command{
		Use: "man DIR", Hidden: true, Args: Args(cobra.ExactArgs(1)),
		Short: "Write a man page for each command",
		RunE:  func(c *cobra.Command, args []string) error { return writeManPages(c.Root(), args[0]) },
	}
}

// writeManPages writes a page for c and each of its subcommands. It preserves the line breaks of
// the help, which cobra's own generator would treat as Markdown.
func writeManPages(c *cobra.Command, dir string) error {
	name := strings.ReplaceAll(c.CommandPath(), " ", "-")
	plain := strings.NewReplacer(`\`, `\e`, "-", `\-`, "\n", "\n\\&", "`", `\(ga`, "'", `\(aq`).Replace
	page := fmt.Appendf(nil, ".\\\" -*- coding: utf-8 -*-\n.TH %s 1\n.SH NAME\n%s \\- %s\n.SH DESCRIPTION\n.nf\n%s\n.SH USAGE\n.nf\n%s\n",
		strings.ToUpper(name), name, plain(c.Short), plain(cmp.Or(c.Long, c.Short)), plain(strings.TrimPrefix(c.UsageString(), "Usage:\n")))
	err := os.WriteFile(filepath.Join(dir, name+".1"), page, 0o644)
	for _, sub := range c.Commands() {
		if err == nil && sub.IsAvailableCommand() {
			err = writeManPages(sub, dir)
		}
	}
	return err
}
