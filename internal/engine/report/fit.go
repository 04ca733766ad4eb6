package report

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The heights of the default output. They leave room, in 30 lines, for what a command prints around
// them, such as a plan's questions.
const (
	diagnosisLines = 29
	situationLines = 12
	planLines      = 26
)

// fit writes what draw draws. While that is higher than lines, it applies the next cut, which makes
// draw leave something out. No cut removes what a decision depends on, so the result may be higher.
func (s *screen) fit(lines int, draw func(*screen), cuts ...func()) {
	plain := s.o
	plain.Colour = false
	for _, cut := range cuts {
		var out strings.Builder
		draw(&screen{w: &out, o: plain, dense: s.dense})
		if height(out.String(), plain.width()) <= lines {
			break
		}
		cut()
	}
	draw(s)
}

// height counts the rows that text takes on a terminal, which wraps long commands and paths.
func height(text string, width int) (rows int) {
	for line := range strings.Lines(text) {
		rows += max(1, (columns(strings.TrimSuffix(line, "\n"))+width-1)/width)
	}
	return rows
}

// distinct returns the first of each group of equal items.
func distinct[T comparable](items []T) (out []T) {
	for _, group := range groupBy(items, func(item T) T { return item }) {
		out = append(out, group[0])
	}
	return out
}

// groupBy groups the items that have the same key, in order of their first appearance.
func groupBy[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		if _, seen := index[k]; !seen {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// abridged renders a message, and truncates the arguments that are long lists of names.
func (o Options) abridged(t i18n.Text) string { return o.text(o.abridge(t)) }

// abridge returns a copy of a message in which long lists of names are truncated.
func (o Options) abridge(t i18n.Text) i18n.Text {
	nested := map[int]i18n.Text{}
	maps.Copy(nested, t.Nested)
	t.Args, t.Nested = slices.Clone(t.Args), nested
	for i, arg := range t.Args {
		names := strings.Split(arg, ", ")
		if onlyNames := strings.Count(arg, " ") == len(names)-1; onlyNames && len(names) > 2*maxInLine {
			nested[i] = i18n.Textf("%s and %d more", o.joinWithCommas(names[:maxInLine]), len(names)-maxInLine)
			t.Args[i] = nested[i].String()
		}
	}
	return t
}

// condensed renders messages. Of more than limit with the same key, it renders the first and names
// the subjects of the others. A message's subject is its first argument.
func (o Options) condensed(all []i18n.Text, limit int, render func(i18n.Text) string) (out []string) {
	kind := func(t i18n.Text) string {
		if len(t.Args) == 0 || !t.IsTranslatable() || strings.Trim(t.Args[0], "0123456789") == "" { // a count is no subject
			return t.String()
		}
		return t.Key
	}
	for _, group := range groupBy(all, kind) {
		var texts, subjects []string
		for _, t := range group {
			texts, subjects = append(texts, render(t)), append(subjects, t.Args[:min(1, len(t.Args))]...)
		}
		if subjects = distinct(subjects); len(subjects) > limit {
			texts = []string{o.withSimilar(texts[0], subjects[1:])}
		}
		out = append(out, texts...)
	}
	return distinct(out)
}

// withSimilar appends the other subjects that a text applies to.
func (o Options) withSimilar(text string, subjects []string) string {
	if len(subjects) == 0 {
		return text
	}
	stop := o.period()
	return o.joinSentences(strings.TrimSuffix(text, stop)+stop, o.sayf("Similar: %s.", o.shortList(subjects)))
}

// count renders a message whose first argument is a count, or nothing if that is 0.
func (o Options) count(format string, args ...any) []string {
	if args[0] == 0 {
		return nil
	}
	return []string{o.sayf(format, args...)}
}

// detailsHint writes how to see the full output, and what it has.
func (s *screen) detailsHint(counts ...[]string) {
	s.paragraph("", dim, s.o.sayf("Details: add --verbose{ (%[1]s)}", s.o.joinWithCommas(slices.Concat(counts...))))
}
