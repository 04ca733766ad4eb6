package jsondoc

import (
	"path"
	"reflect"
	"slices"
	"strings"
)

// constants returns the allowed values of a field: the constants of its type or, for a plain
// string, those that Page.Lists selects.
func (w *writer) constants(m member) []value {
	from, named := w.page.Lists[path.Base(m.in.PkgPath())+"."+goName(m.in)+"."+m.name]
	switch {
	case !named:
		return w.constantsOf(w.elemType(m.of))
	case from.Of != nil:
		return w.constantsOf(from.Of)
	}
	var out []value
	for _, v := range w.source(m.in.PkgPath()).values {
		if strings.HasPrefix(v.name, from.Begin) && v.of == "" {
			out = append(out, v)
		}
	}
	if len(out) == 0 {
		w.addProblem("no constant starts with %s, which Page.Lists specifies for %s.%s", from.Begin, m.in, m.name)
	}
	return w.describeValues(out, m.in)
}

// constantsOf returns the constants of a named string type.
func (w *writer) constantsOf(t reflect.Type) []value {
	if _, formed := w.form(t); formed || t.Kind() != reflect.String || t.PkgPath() == "" {
		return nil
	}
	var out []value
	for _, v := range w.source(t.PkgPath()).values {
		if v.of == goName(t) {
			out = append(out, v)
		}
	}
	return w.describeValues(out, t)
}

// describeValues rewrites the comments of constants for the page. It drops the empty value, and
// merges constants with the same value, keeping the first comment.
func (w *writer) describeValues(all []value, in reflect.Type) []value {
	var out []value
	for _, v := range all {
		v.text = rewriter{w, in}.rewrite(trimSubject(v.text, []string{v.name}))
		if i := slices.IndexFunc(out, func(o value) bool { return o.literal == v.literal }); i >= 0 {
			if out[i].text == "" {
				out[i].text = v.text
			}
		} else if v.literal != "" {
			out = append(out, v)
		}
	}
	return out
}

// hasValueSection reports whether the values of a type have their own section.
func (w *writer) hasValueSection(t reflect.Type) bool {
	all := w.constantsOf(t)
	return len(all) > 0 && w.inlineValues(t, all) == ""
}

// inlineValues lists values for a field's row. It returns "" if they need their own section.
func (w *writer) inlineValues(t reflect.Type, all []value) string {
	if text := list(all); t.PkgPath() == "" || len(text)*w.uses[t] <= maxInlineLen {
		return text
	}
	return ""
}

func list(all []value) string {
	var out []string
	between := ", "
	for _, v := range all {
		text := "`" + v.literal + "`"
		if v.text != "" {
			text, between = text+" "+v.text, " · "
		}
		out = append(out, text)
	}
	return strings.Join(out, between)
}

// values returns a type's values: as a table if most of them have a comment, otherwise as a list.
func (w *writer) values(t reflect.Type) string {
	all, explained := w.constantsOf(t), 0
	for _, v := range all {
		if v.text != "" {
			explained++
		}
	}
	if explained <= len(all)/2 {
		return list(all) + "\n"
	}
	text := tableRow("value", "meaning") + "|---|---|\n"
	for _, v := range all {
		text += tableRow("`"+v.literal+"`", v.text)
	}
	return text
}
