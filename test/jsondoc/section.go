package jsondoc

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

// section describes one type.
func (w *writer) section(t reflect.Type) string {
	var b strings.Builder
	level := "###"
	if _, is := w.document(t); is {
		level = "##"
	}
	fmt.Fprintf(&b, "\n%s %s\n\n", level, w.head(t))
	if text := w.source(t.PkgPath()).types[goName(t)].text; text != "" {
		text = words{w, t}.told(about(text, []string{goName(t)}))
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
			b.WriteString(line(r.names, r.kind, r.text))
		}
	}
	return b.String()
}

// line is one of a table.
func line(cells ...string) string {
	text := "|"
	for _, c := range cells {
		text += strings.TrimSuffix(" "+c, " ") + " |"
	}
	return text + "\n"
}

// row is a line of a table: fields that one comment is about, or none.
type row struct{ names, kind, text string }

func (w *writer) rows(t reflect.Type) []row {
	own, others := w.members(t, false)
	var out []row
	for _, o := range others {
		out = append(out, row{"…", w.word(o), "all of its fields"})
	}
	for len(own) > 0 {
		first, n := own[0], 1
		for n < len(own) && w.together(first, own[n]) {
			n++
		}
		r := row{kind: w.kind(first)}
		var goNames, names []string
		for _, m := range own[:n] {
			goNames, names = append(goNames, m.name), append(names, "`"+m.json+"`")
		}
		r.names = strings.Join(names, ", ")
		r.text = words{w, first.in}.told(about(first.text, goNames))
		r.text = join(r.text, w.inner(first))
		out = append(out, r)
		own = own[n:]
	}
	return out
}

// join puts a list behind what is said of it.
func join(text, list string) string {
	switch {
	case text == "" || list == "":
		return text + list
	case strings.HasSuffix(text, "."):
		return text + " " + strings.ToUpper(list[:1]) + list[1:]
	}
	return text + ": " + list
}

// inner tells what a field holds where that has no section.
func (w *writer) inner(m member) string {
	of := w.core(m.of)
	if of.Kind() == reflect.Struct {
		return w.brief(of)
	}
	return w.few(of, w.constants(m))
}

// kind is what stands in the column of types.
func (w *writer) kind(m member) string {
	text := w.word(m.of)
	if m.any {
		text = "any"
	}
	if m.opt {
		text += ", *opt*"
	}
	return text
}

// together tells whether a field stands in the line of one before it: it has no comment
// and that one's speaks of it, or has none either.
func (w *writer) together(first, m member) bool {
	speaks := regexp.MustCompile(`\b` + m.name + `\b`).MatchString(first.text)
	return m.text == "" && (speaks || first.text == "") && m.in == first.in && w.kind(m) == w.kind(first) && w.inner(m) == w.inner(first)
}

// briefly is how long the description of what a field holds may be in the field's line,
// and in the lines of all fields that hold the same.
const briefly = 240

// brief describes a small struct in the lines of the few fields that hold it; empty for
// any other, which has a section.
func (w *writer) brief(t reflect.Type) string {
	if _, formed := w.form(t); formed || t.Kind() != reflect.Struct || w.uses[t] == 0 {
		return ""
	}
	if _, is := w.document(t); is {
		return ""
	}
	own, _ := w.members(t, false)
	for _, m := range own {
		if w.brief(w.core(m.of)) != "" {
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
	if text := strings.Join(all, ", "); len(text)*w.uses[t] <= briefly {
		return text
	}
	return ""
}

// kinds describes types of which one stands in a place.
func (w *writer) kinds(all []Kind) string {
	text := line("kind", "field", "type", "meaning") + "|---|---|---|---|\n"
	for _, k := range all {
		said := w.source(k.Of.PkgPath()).types[goName(k.Of)].text
		text += line("`"+k.Name+"`", "", "", words{w, k.Of}.told(about(said, []string{goName(k.Of)})))
		for _, r := range w.rows(k.Of) {
			text += line("", r.names, r.kind, r.text)
		}
	}
	return text
}
