package cli

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
)

func (a *app) reportCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "report CASE",
		Short: "Render a case as text, Markdown, HTML or JSON (-o text|md|html|json)",
		Args:  args(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, list []string) error {
			if err := a.formats("text", "md", "html", "json"); err != nil {
				return err
			}
			folder, err := a.workflow().OpenCase(list[0])
			if err != nil {
				return err
			}
			c, err := folder.Load()
			if err != nil {
				return err
			}
			doc := report.Report(c, a.style())
			switch a.output {
			case "json":
				return report.JSON(a.out, "Report", doc)
			case "html":
				return doc.HTML(a.out)
			}
			return doc.Markdown(a.out)
		},
	}
}

// say writes to standard output.
func (a *app) say(format string, args ...any) error {
	_, err := io.WriteString(a.out, worded(a.spoken(), format, args...))
	return err
}

// worded fills a form in a language. Errors among the arguments are translated, too.
func worded(l i18n.Language, format string, args ...any) string {
	return i18n.Textf(format, args...).In(l)
}

// word is one of a command's own words in the language of its text.
func (a *app) word(format string, args ...any) string { return worded(a.spoken(), format, args...) }
