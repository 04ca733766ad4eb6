package report

import (
	"embed"
	"html/template"
	"io"
	"regexp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// page holds the templates of the HTML report. The result is a single file with inline styles, and is
// well-formed XML.
//
//go:embed page.tmpl chart.tmpl page.css
var page embed.FS

// HTML writes the page as self-contained, printable HTML without scripts or external resources.
func (d Page) HTML(w io.Writer) error {
	t, err := template.New("page.tmpl").Funcs(template.FuncMap{
		"rich": d.inlineHTML,
		"line": oneLine,
		"sign": func(m Mark) string { return strings.TrimSpace(markPrefix(m)) },
		"bare": func(h []string) bool { return strings.Join(h, "") == "" },
		"size": cellSize,
		"tag":  d.Lang.Tag,
	}).ParseFS(page, "*")
	if err == nil {
		err = t.Execute(w, d)
	}
	if err != nil {
		return i18n.Errorf("write report: %w", err)
	}
	return nil
}

// cellSize returns the CSS class that keeps a table cell from being squeezed by a longer one.
func cellSize(text string) string {
	switch n := columns(text); {
	case n <= 16:
		return "short"
	case n <= 60:
		return "medium"
	}
	return "long"
}

// inlineHTML escapes text for HTML and formats the parts in backticks as code.
func (d Page) inlineHTML(text string) template.HTML {
	var b strings.Builder
	for i, piece := range splitCode(text) {
		safe := template.HTMLEscapeString(piece)
		if i%2 == 1 {
			if d.Typed { // browsers would break the line after any hyphen
				safe = regexp.MustCompile(`\S*-\S*`).ReplaceAllString(safe, `<span style="display:inline-block">$0</span>`)
			}
			safe = "<code>" + safe + "</code>"
		}
		b.WriteString(safe)
	}
	return template.HTML(b.String()) //nolint:gosec // every piece was escaped just above
}
