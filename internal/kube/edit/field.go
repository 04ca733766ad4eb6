package edit

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// Field is one value of an object, before and after.
type Field struct {
	// Path leads to it; "name=web" chooses the entry of a list whose name is web.
	Path []string `json:"path"`
	// From and To are absent where there is no value.
	From any `json:"from,omitempty"`
	To   any `json:"to,omitempty"`
	// Forced sets it whatever it was, and for good: it is not taken back.
	Forced bool `json:"forced,omitempty"`
}

// Set is a field that changes from one value to another.
func Set(from, to any, path ...string) Field {
	return Field{Path: path, From: plain(from), To: plain(to)}
}

// Force is a field that is set for good.
func Force(to any, path ...string) Field { return Field{Path: path, To: plain(to), Forced: true} }

// Back gives the fields that take these back.
func Back(all []Field) []Field {
	var out []Field
	for _, f := range all {
		if !f.Forced {
			out = append(out, Field{Path: f.Path, From: f.To, To: f.From})
		}
	}
	return out
}

// String is the field's line of a diff.
func (f Field) String() string {
	if f.Forced {
		return strings.Join(f.Path, ".") + " → " + short(f.To)
	}
	return strings.Join(f.Path, ".") + ": " + short(f.From) + " → " + short(f.To)
}

func short(v any) string {
	if v == nil {
		return "–"
	}
	b, _ := json.Marshal(v) // it came from JSON
	if r := []rune(string(b)); len(r) > 60 {
		return string(r[:59]) + "…"
	}
	return string(b)
}

// plain copies a value as JSON gives it back.
func plain(v any) (out any) {
	if b, err := json.Marshal(v); err == nil {
		_ = json.Unmarshal(b, &out)
	}
	return out
}

func same(a, b any) bool { return reflect.DeepEqual(plain(a), plain(b)) }

// Get gives the value at a path; nil where there is none.
func Get(v any, path ...string) any {
	for _, step := range path {
		list, _ := v.([]any)
		m, _ := v.(Object)
		if v = m[step]; entry(list, step) >= 0 {
			v = list[entry(list, step)]
		}
	}
	return v
}

// Text is Get for a string.
func Text(v any, path ...string) string {
	s, _ := Get(v, path...).(string)
	return s
}

// List is Get for a list.
func List(v any, path ...string) []any {
	l, _ := Get(v, path...).([]any)
	return l
}

func entry(list []any, step string) int {
	key, value, _ := strings.Cut(step, "=")
	return slices.IndexFunc(list, func(e any) bool { return Get(e, key) == value })
}

// set gives v with another value at a path; nil removes it.
func set(v any, path []string, to any) any {
	switch {
	case len(path) == 0:
		return to
	case v == nil && to == nil:
		return nil
	case strings.Contains(path[0], "="):
		list, _ := v.([]any)
		return setEntry(list, path, to)
	}
	m, ok := v.(Object)
	if !ok {
		m = Object{}
	}
	if m[path[0]] = set(m[path[0]], path[1:], to); m[path[0]] == nil {
		delete(m, path[0])
	}
	return m
}

func setEntry(list []any, path []string, to any) []any {
	if i := entry(list, path[0]); i >= 0 {
		list[i] = set(list[i], path[1:], to)
	} else if len(path) == 1 {
		list = append(list, to)
	}
	return slices.DeleteFunc(list, func(e any) bool { return e == nil })
}
