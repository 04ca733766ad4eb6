// Package jsondoc writes a page about JSON documents for people who write scripts, from
// the documents' Go types and the comments that stand there. Only a test needs it: the one
// that holds the page against the types.
package jsondoc

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

// Page is what a page is made of.
type Page struct {
	// Module is the path of the Go module, Root its folder.
	Module, Root string
	// Documents are in the order of the page.
	Documents []Document
	// Forms are of types that write their JSON by themselves, or that stand for several.
	Forms map[reflect.Type]Form
	// Lists are the constants that fields of plain strings may have, by the field's name:
	// "cluster.BackupPlace.Parts".
	Lists map[string]List
	// Names are headings of types whose own name would say nothing, or is another's too.
	Names map[reflect.Type]string
}

// Document is one kind of document.
type Document struct {
	// Kind is the document's own word for itself; empty for what has none, such as a line
	// of a file.
	Kind string
	// By says which commands write it.
	By string
	Of reflect.Type
}

// Form is how a type looks in JSON where Go does not tell; one field is set.
type Form struct {
	// Word stands in the column of types.
	Word string
	// As is a struct that is written in the same way.
	As reflect.Type
	// Kinds are the types of which one stands there, by the kind that tells them apart.
	Kinds []Kind
}

// List names constants: those of a named type or, without one, those in the field's own
// package whose names begin alike.
type List struct {
	Of    reflect.Type
	Begin string
}

// Kind is one of several types that may stand in one place.
type Kind struct {
	Name string
	Of   reflect.Type
}

// Where the generated parts stand in the text that is written by hand.
const (
	KindsHere     = "<!-- kinds -->\n"
	DocumentsHere = "<!-- documents -->\n"
)

// Write puts the generated parts into a text. Its error names everything that the page
// would leave out or that its readers would not understand.
func (p Page) Write(text string) (string, error) {
	w := writer{page: p, sources: map[string]*source{}, uses: map[reflect.Type]int{}, seen: map[reflect.Type]bool{}, heads: map[string]reflect.Type{}}
	seen := map[reflect.Type]bool{}
	for _, d := range p.Documents {
		w.count(d.Of, seen)
	}
	for _, d := range p.Documents {
		w.visit(d.Of)
	}
	kinds := "| kind | written by |\n|---|---|\n"
	for _, d := range p.Documents {
		if d.Kind == "" {
			continue
		}
		kinds += fmt.Sprintf("| %s | %s |\n", link("`"+d.Kind+"`", w.head(d.Of)), d.By)
	}
	var documents strings.Builder
	for _, t := range w.order {
		documents.WriteString(w.section(t))
	}
	for mark, with := range map[string]string{KindsHere: kinds, DocumentsHere: strings.TrimPrefix(documents.String(), "\n")} {
		if strings.Count(text, mark) != 1 {
			w.complain("the text has no place, or several, for %q", mark)
		}
		text = strings.Replace(text, mark, with, 1)
	}
	slices.Sort(w.problems)
	var errs []error
	for _, problem := range slices.Compact(w.problems) {
		errs = append(errs, errors.New(problem))
	}
	return text, errors.Join(errs...)
}

// writer makes the sections of a page.
type writer struct {
	page    Page
	sources map[string]*source
	// uses counts the fields that have a type, other than by embedding it.
	uses map[reflect.Type]int
	seen map[reflect.Type]bool
	// order are the types that have a section.
	order []reflect.Type
	// heads are the headings that are taken.
	heads    map[string]reflect.Type
	problems []string
}

func (w *writer) complain(format string, args ...any) {
	w.problems = append(w.problems, fmt.Sprintf(format, args...))
}

// source gives the comments of a package.
func (w *writer) source(path string) *source {
	if s := w.sources[path]; s != nil {
		return s
	}
	dir, ours := strings.CutPrefix(path, w.page.Module)
	if !ours {
		w.complain("%s is not ours: its types need a form", path)
		return &source{}
	}
	s, err := read(filepath.Join(w.page.Root, filepath.FromSlash(dir)))
	if err != nil {
		w.complain("%v", err)
		s = &source{}
	}
	w.sources[path] = s
	return s
}
