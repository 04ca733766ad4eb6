// Package help adds examples and short forms to cobra's help, translates it and the usage errors,
// and writes the man pages.
package help

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
)

// Commands define their help in English. It is translated only when it is printed, because --lang
// is not known yet when the commands are built. Man pages and shell completion stay in English.

// Install makes root and its subcommands print their help in the language of --lang.
func Install(ui *console.UI, root *cobra.Command) {
	installUsage(root)
	english := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		lang := ui.Language()
		if lang != i18n.Chinese {
			english(c, args)
			return
		}
		fmt.Fprint(c.OutOrStdout(), Translate(c, lang, func(s string) string {
			return i18n.Text{Key: Key(s)}.In(lang)
		}))
	})
}

// Key returns the message key of a piece of help. A key is a format, so percent signs are
// escaped. Braces need no escaping, because they are special only around a verb.
func Key(english string) string { return strings.ReplaceAll(english, "%", "%%") }

// Translate returns the help of c in cobra's layout. It calls translate for each piece that
// zh/help.po must have: paragraphs, example comments, summaries, flag usages and headings. It
// replaces the texts in c and its subcommands with their translations.
func Translate(c *cobra.Command, lang i18n.Language, translate func(string) string) string {
	description := translateParagraphs(cmp.Or(c.Long, c.Short), translate)
	c.Example = translateComments(c.Example, translate)
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			sub.Short = translate(sub.Short)
		}
	}
	translateFlag := func(f *pflag.Flag) {
		if f.Name == "help" {
			f.Usage = i18n.Textf("help for %s", c.Name()).In(lang)
		} else {
			f.Usage = translate(f.Usage)
		}
	}
	c.LocalFlags().VisitAll(translateFlag)
	c.InheritedFlags().VisitAll(translateFlag)
	return description + "\n\n" + translateUsage(c, lang, translate)
}

// translateParagraphs translates each paragraph separately, so that one that many commands share,
// such as the exit codes, has a single translation.
func translateParagraphs(text string, translate func(string) string) string {
	paragraphs := strings.Split(strings.TrimSpace(text), "\n\n")
	for i, p := range paragraphs {
		if !strings.HasPrefix(p, "\t") { // cobra's completion help indents shell commands with a tab
			paragraphs[i] = translate(p)
		}
	}
	return strings.Join(paragraphs, "\n\n")
}

// translateComments translates the comment lines of an example and keeps its commands.
func translateComments(example string, translate func(string) string) string {
	const prefix = "  # "
	lines := strings.Split(example, "\n")
	for i, line := range lines {
		if comment, ok := strings.CutPrefix(line, prefix); ok {
			lines[i] = prefix + translate(comment)
		}
	}
	return strings.Join(lines, "\n")
}

// translateUsage returns c's usage with the words that cobra and pflag add translated. It edits
// their output, because a custom usage template would keep the linker from dropping unused methods.
func translateUsage(c *cobra.Command, lang i18n.Language, translate func(string) string) string {
	lines := strings.Split(c.UsageString(), "\n")
	for i, line := range lines {
		usage, defaultValue, hasDefault := strings.Cut(line, " (default ")
		switch {
		case strings.HasPrefix(line, `Use "`):
			lines[i] = i18n.Textf(`Use "%s [command] --help" for more information about a command.`, c.CommandPath()).In(lang)
		case line != "" && line[0] != ' ': // a heading or a group title
			lines[i] = translate(line)
		case hasDefault:
			lines[i] = i18n.Textf("%s (default %s)", usage, strings.TrimSuffix(defaultValue, ")")).In(lang)
		}
	}
	return strings.Join(lines, "\n")
}
