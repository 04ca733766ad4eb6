package report

import (
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Page is a document that can be written as Markdown or HTML.
type Page struct {
	Lang                            i18n.Language
	Title, Subtitle, Headline, Foot string
	// Mark is the headline's mark.
	Mark     Mark
	Sections []Section
	// Typed is true if readers may type its commands from a printout, so lines must not break inside a
	// word.
	Typed bool
}

func (d Document) page() Page {
	return Page{d.Lang, d.Title, d.Case, d.Headline, Options{Lang: d.Lang}.say("foot.made", codeSpan(d.Case)), d.mark(), d.Sections, false}
}

// Markdown writes the report as Markdown; see Page.Markdown.
func (d Document) Markdown(w io.Writer) error { return d.page().Markdown(w) }

// HTML writes the report as HTML; see Page.HTML.
func (d Document) HTML(w io.Writer) error { return d.page().HTML(w) }
