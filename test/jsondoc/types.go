package jsondoc

import (
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
	"time"
)

// form is how a type looks where Go's rules for structs, lists and numbers do not tell.
func (w *writer) form(t reflect.Type) (Form, bool) {
	if f, ok := w.page.Forms[t]; ok {
		return f, true
	}
	switch t {
	case reflect.TypeFor[time.Time]():
		return Form{Word: "time"}, true
	case reflect.TypeFor[time.Duration]():
		return Form{Word: "nanoseconds"}, true
	case reflect.TypeFor[json.RawMessage]():
		return Form{Word: "any"}, true
	case reflect.TypeFor[[]byte]():
		return Form{Word: "base64"}, true
	}
	if t.Name() == "" || t.Kind() == reflect.Interface {
		return Form{}, false
	}
	for _, own := range []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()} {
		if reflect.PointerTo(t).Implements(own) {
			w.complain("%s writes its JSON by itself: the page needs its form", t)
			return Form{Word: "any"}, true
		}
	}
	return Form{}, false
}

// word tells a type in the column of types.
func (w *writer) word(t reflect.Type) string {
	if f, ok := w.form(t); ok {
		switch {
		case f.As != nil:
			return w.word(f.As)
		case f.Kinds != nil:
			return link("object", w.head(t))
		}
		return f.Word
	}
	switch t.Kind() {
	case reflect.Pointer:
		return w.word(t.Elem())
	case reflect.Slice, reflect.Array:
		return several(w.word(t.Elem()))
	case reflect.Map:
		return "by name: " + w.word(t.Elem())
	case reflect.Struct:
		if argument, generic := w.argument(t); generic {
			if _, is := w.document(t); !is {
				w.complain("%s stands for many types: it has to be among the documents", t)
			}
			return w.head(t) + " " + w.word(argument)
		}
		if w.brief(t) != "" {
			return "object"
		}
		if d, is := w.document(t); is && d.Kind != "" {
			return link("`"+d.Kind+"`", w.head(t))
		}
		return link(small(w.head(t)), w.head(t))
	case reflect.String:
		if w.listed(t) {
			return link("string", w.head(t))
		}
		return "string"
	case reflect.Bool:
		return "bool"
	case reflect.Interface:
		w.complain("%s can be anything: the page needs its form", t)
		return "any"
	}
	return "number"
}

func several(word string) string {
	switch word {
	case "string", "number", "time", "ID", "object":
		return word + "s"
	}
	return "list of " + word
}

// argument gives the type that a generic struct was made for.
func (w *writer) argument(t reflect.Type) (reflect.Type, bool) {
	if t.Kind() != reflect.Struct || goName(t) == t.Name() {
		return nil, false
	}
	for name, f := range w.source(t.PkgPath()).types[goName(t)].fields {
		if own, ok := t.FieldByName(name); ok && f.any {
			return own.Type, true
		}
	}
	return nil, false
}

// document tells whether a type is one of the page's documents; of a generic one, any.
func (w *writer) document(t reflect.Type) (Document, bool) {
	for _, d := range w.page.Documents {
		if d.Of.PkgPath() == t.PkgPath() && goName(d.Of) == goName(t) {
			return d, true
		}
	}
	return Document{}, false
}

// head is the heading of a type's section.
func (w *writer) head(t reflect.Type) string {
	d, is := w.document(t)
	if is {
		t = d.Of
	}
	name := w.page.Names[t]
	if name == "" {
		name = d.Kind
	}
	if name == "" {
		name = spaced(goName(t))
	}
	if other := w.heads[name]; other != nil && other != t {
		w.complain("%s and %s are both called %q: one needs another name", other, t, name)
	}
	w.heads[name] = t
	return name
}

// spaced takes a Go name apart: "HostFacts" is "Host facts".
func spaced(name string) string {
	words := strings.Fields(regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z]+)([A-Z][a-z])`).ReplaceAllString(name, "$1$3 $2$4"))
	for i, word := range words {
		if i > 0 {
			words[i] = small(word)
		}
	}
	return strings.ToUpper(words[0][:1]) + words[0][1:] + strings.TrimPrefix(strings.Join(words, " "), words[0])
}

// small begins a text with a small letter, unless its first word is in capitals.
func small(text string) string {
	if len(text) < 2 || text[1] >= 'A' && text[1] <= 'Z' {
		return text
	}
	return strings.ToLower(text[:1]) + text[1:]
}

// link leads to a section by its heading, as GitHub and GitLab make anchors.
func link(text, head string) string {
	anchor := regexp.MustCompile(`[^a-z0-9 -]`).ReplaceAllString(strings.ToLower(head), "")
	return "[" + text + "](#" + strings.ReplaceAll(anchor, " ", "-") + ")"
}
