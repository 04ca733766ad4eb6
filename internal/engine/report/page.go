package report

import (
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Page is any text that is set as Markdown or HTML.
type Page struct {
	Lang                            i18n.Language
	Title, Subtitle, Headline, Foot string
	// Mark grades the headline.
	Mark     Mark
	Sections []Section
	// Typed tells that people type its commands from paper: no line ends within a word of them.
	Typed bool
}

func (d Document) page() Page {
	return Page{d.Lang, d.Title, d.Case, d.Headline, Options{Lang: d.Lang}.say("foot.made", code(d.Case)), d.mark(), d.Sections, false}
}

// Markdown writes the report as its page does.
func (d Document) Markdown(w io.Writer) error { return d.page().Markdown(w) }

// HTML writes the report as its page does.
func (d Document) HTML(w io.Writer) error { return d.page().HTML(w) }
