package jsondoc

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

// section returns the Markdown section for one type.
func (w *writer) section(t reflect.Type) string {
	var b strings.Builder
	level := "###"
	if _, is := w.document(t); is {
		level = "##"
	}
	fmt.Fprintf(&b, "\n%s %s\n\n", level, w.heading(t))
	if text := w.source(t.PkgPath()).types[goName(t)].text; text != "" {
		text = rewriter{w, t}.rewrite(trimSubject(text, []string{goName(t)}))
		fmt.Fprintf(&b, "%s.\n\n", strings.TrimSuffix(strings.ToUpper(text[:1])+text[1:], "."))
	}
	f, _ := w.form(t)
	switch {
	case f.Kinds != nil:
		b.WriteString(w.kinds(f.Kinds))
	case t.Kind() == reflect.String:
		b.WriteString(w.values(t))
	default:
		b.WriteString("| field | type | meaning |\n|---|---|---|\n")
		for _, r := range w.rows(t) {
			b.WriteString(tableRow(r.names, r.kind, r.text))
		}
	}
	return b.String()
}

// tableRow formats one row of a Markdown table.
func tableRow(cells ...string) string {
	text := "|"
	for _, c := range cells {
		text += strings.TrimSuffix(" "+c, " ") + " |"
	}
	return text + "\n"
}

// row is one table row. It covers adjacent fields that share a comment or have none.
type row struct{ names, kind, text string }

func (w *writer) rows(t reflect.Type) []row {
	own, others := w.members(t, false)
	var out []row
	for _, o := range others {
		out = append(out, row{"…", w.typeText(o), "all fields of this type are included here"})
	}
	for len(own) > 0 {
		first, n := own[0], 1
		for n < len(own) && w.sharesRow(first, own[n]) {
			n++
		}
		r := row{kind: w.kind(first)}
		var goNames, names []string
		for _, m := range own[:n] {
			goNames, names = append(goNames, m.name), append(names, "`"+m.json+"`")
		}
		r.names = strings.Join(names, ", ")
		r.text = rewriter{w, first.in}.rewrite(trimSubject(first.text, goNames))
		r.text = join(r.text, w.inlineDetails(first))
		out = append(out, r)
		own = own[n:]
	}
	return out
}

// join appends a list of values or fields to a description.
func join(text, list string) string {
	switch {
	case text == "" || list == "":
		return text + list
	case strings.HasSuffix(text, "."):
		return text + " " + strings.ToUpper(list[:1]) + list[1:]
	}
	return text + ": " + list
}

// inlineDetails describes a field's values or subfields, if its type has no section of its own.
func (w *writer) inlineDetails(m member) string {
	of := w.elemType(m.of)
	if of.Kind() == reflect.Struct {
		return w.inlineStruct(of)
	}
	return w.inlineValues(of, w.constants(m))
}

// kind returns the text of a field's type column.
func (w *writer) kind(m member) string {
	text := w.typeText(m.of)
	if m.any {
		text = "any"
	}
	if m.opt {
		text += ", *opt*"
	}
	return text
}

// sharesRow reports whether m belongs in the same row as first. It must have the same type and no
// comment, and first's comment must either mention it or be empty.
func (w *writer) sharesRow(first, m member) bool {
	speaks := regexp.MustCompile(`\b` + m.name + `\b`).MatchString(first.text)
	return m.text == "" && (speaks || first.text == "") && m.in == first.in && w.kind(m) == w.kind(first) && w.inlineDetails(m) == w.inlineDetails(first)
}

// maxInlineLen limits the total length of a type's inline descriptions, summed over all fields of
// that type. A type that exceeds it gets its own section.
const maxInlineLen = 240

// inlineStruct returns the inline description of a small, rarely used struct. It returns "" for any
// type that needs a section.
func (w *writer) inlineStruct(t reflect.Type) string {
	if _, formed := w.form(t); formed || t.Kind() != reflect.Struct || w.uses[t] == 0 {
		return ""
	}
	if _, is := w.document(t); is {
		return ""
	}
	own, _ := w.members(t, false)
	for _, m := range own {
		if w.inlineStruct(w.elemType(m.of)) != "" {
			return ""
		}
	}
	var all []string
	for _, r := range w.rows(t) {
		text := r.names + " (" + r.kind
		if r.text != "" {
			text += "; " + r.text
		}
		all = append(all, text+")")
	}
	if text := strings.Join(all, ", "); len(text)*w.uses[t] <= maxInlineLen {
		return text
	}
	return ""
}

// kinds returns the table of an interface's concrete types.
func (w *writer) kinds(all []Kind) string {
	text := tableRow("kind", "field", "type", "meaning") + "|---|---|---|---|\n"
	for _, k := range all {
		said := w.source(k.Of.PkgPath()).types[goName(k.Of)].text
		text += tableRow("`"+k.Name+"`", "", "", rewriter{w, k.Of}.rewrite(trimSubject(said, []string{goName(k.Of)})))
		for _, r := range w.rows(k.Of) {
			text += tableRow("", r.names, r.kind, r.text)
		}
	}
	return text
}
