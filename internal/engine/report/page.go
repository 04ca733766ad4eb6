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
	// Details follow the sections, under DetailsTitle. HTML folds them, and adds DetailsNote.
	Details                   []Section
	DetailsTitle, DetailsNote string
	// Typed is true if readers may type its commands from a printout, so lines must not break inside a
	// word.
	Typed bool
}

func (d Document) page() Page {
	o := Options{Lang: d.Lang}
	p := Page{Lang: d.Lang, Title: d.Title, Subtitle: d.Case, Headline: d.Headline, Foot: o.say("foot.made", codeSpan(d.Case)), Mark: d.mark(),
		DetailsTitle: o.sayf("Details"), DetailsNote: o.sayf("Only the expanded parts are printed.")}
	for _, s := range d.Sections {
		if s.Detail {
			p.Details = append(p.Details, s)
		} else {
			p.Sections = append(p.Sections, s)
		}
	}
	return p
}

// Markdown writes the report as Markdown; see Page.Markdown.
func (d Document) Markdown(w io.Writer) error { return d.page().Markdown(w) }

// HTML writes the report as HTML; see Page.HTML.
func (d Document) HTML(w io.Writer) error { return d.page().HTML(w) }
