package jsondoc

import (
	"path"
	"reflect"
	"slices"
	"strings"
)

// constants gives the values that a field may have: those of its type or, of a plain
// string, those that the page names for it.
func (w *writer) constants(m member) []value {
	from, named := w.page.Lists[path.Base(m.in.PkgPath())+"."+goName(m.in)+"."+m.name]
	switch {
	case !named:
		return w.typed(w.core(m.of))
	case from.Of != nil:
		return w.typed(from.Of)
	}
	var out []value
	for _, v := range w.source(m.in.PkgPath()).values {
		if strings.HasPrefix(v.name, from.Begin) && v.of == "" {
			out = append(out, v)
		}
	}
	if len(out) == 0 {
		w.complain("no constant begins with %s, as those of %s.%s should", from.Begin, m.in, m.name)
	}
	return w.explained(out, m.in)
}

// typed gives the constants of a named type.
func (w *writer) typed(t reflect.Type) []value {
	if _, formed := w.form(t); formed || t.Kind() != reflect.String || t.PkgPath() == "" {
		return nil
	}
	var out []value
	for _, v := range w.source(t.PkgPath()).values {
		if v.of == goName(t) {
			out = append(out, v)
		}
	}
	return w.explained(out, t)
}

// explained puts what is said of values into the words of readers. The empty one is none, and
// of two that are the same the one counts that is explained.
func (w *writer) explained(all []value, in reflect.Type) []value {
	var out []value
	for _, v := range all {
		v.text = words{w, in}.told(about(v.text, []string{v.name}))
		if i := slices.IndexFunc(out, func(o value) bool { return o.is == v.is }); i >= 0 {
			if out[i].text == "" {
				out[i].text = v.text
			}
		} else if v.is != "" {
			out = append(out, v)
		}
	}
	return out
}

// listed tells whether the values of a type have a section.
func (w *writer) listed(t reflect.Type) bool {
	all := w.typed(t)
	return len(all) > 0 && w.few(t, all) == ""
}

// few names values in the line of a field; empty where they are too many for that.
func (w *writer) few(t reflect.Type, all []value) string {
	if text := list(all); t.PkgPath() == "" || len(text)*w.uses[t] <= briefly {
		return text
	}
	return ""
}

func list(all []value) string {
	var out []string
	between := ", "
	for _, v := range all {
		text := "`" + v.is + "`"
		if v.text != "" {
			text, between = text+" "+v.text, " · "
		}
		out = append(out, text)
	}
	return strings.Join(out, between)
}

// values is the table of a type's values.
func (w *writer) values(t reflect.Type) string {
	all, explained := w.typed(t), 0
	for _, v := range all {
		if v.text != "" {
			explained++
		}
	}
	if explained <= len(all)/2 {
		return list(all) + "\n"
	}
	text := line("value", "meaning") + "|---|---|\n"
	for _, v := range all {
		text += line("`"+v.is+"`", v.text)
	}
	return text
}
