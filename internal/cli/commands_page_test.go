package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/help"
)

// TestCommandsPage checks that docs/reference/commands.md matches the command tree. Its
// introduction is in testdata/commands.md.
func TestCommandsPage(t *testing.T) {
	t.Setenv("SALVOR_CASES", "~/.local/state/salvor/cases") // the page shows these defaults
	t.Setenv("LC_ALL", "C")
	introduction, err := os.ReadFile("testdata/commands.md")
	check(t, err)
	root := commandTree()
	var index, sections strings.Builder
	for _, c := range listedBelow(root) {
		short := ""
		if path := help.ShortPath(c); path != c.CommandPath() {
			short = "`" + path + "`"
		}
		fmt.Fprintf(&index, "| [`%s`](#%s) | %s | %s |\n", c.CommandPath(), strings.ReplaceAll(c.CommandPath(), " ", "-"), short, strings.ReplaceAll(c.Short, "|", `\|`))
		writeCommandSection(&sections, c)
	}
	defer help.PlainSwitches(root.PersistentFlags())()
	want := strings.NewReplacer("{index}\n", index.String(), "{flags}\n", root.PersistentFlags().FlagUsages(), "{exit codes}", exit.Help).
		Replace(string(introduction)) + sections.String()
	const path = "../../docs/reference/commands.md"
	if *update {
		check(t, os.WriteFile(path, []byte(want), 0o644))
	}
	got, err := os.ReadFile(path)
	check(t, err)
	if string(got) != want {
		t.Error("docs/reference/commands.md is out of date: run go test ./internal/cli -run TestCommandsPage -update")
	}
}

func writeCommandSection(b *strings.Builder, c *cobra.Command) {
	heading := strings.Repeat("#", len(strings.Fields(c.CommandPath())))
	defer help.PlainSwitches(c.LocalFlags())()
	flagUsages := c.LocalFlags().FlagUsages()
	description := cmp.Or(strings.TrimSuffix(c.Long, "\n\n"+exit.Help), c.Short+".")
	fmt.Fprintf(b, "\n%s %s\n\n`%s`\n", heading, c.CommandPath(), c.UseLine())
	for paragraph := range strings.SplitSeq(description, "\n\n") {
		if strings.Contains(paragraph, "  ") { // aligned in columns
			paragraph = "```text\n" + paragraph + "\n```"
		}
		fmt.Fprintf(b, "\n%s\n", paragraph)
	}
	fmt.Fprintf(b, "\n```sh%s\n```\n", strings.ReplaceAll("\n"+c.Example, "\n  ", "\n"))
	if flagUsages != "" {
		fmt.Fprintf(b, "\n```text\n%s```\n", flagUsages)
	}
	for p := c.Parent(); p.HasParent(); p = p.Parent() {
		if p.HasAvailablePersistentFlags() {
			fmt.Fprintf(b, "\nIt also takes the flags of `%s`.\n", p.CommandPath())
		}
	}
}
