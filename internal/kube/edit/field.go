package edit

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// Field is a change to one value of an object.
type Field struct {
	// Path locates the value. An element such as "name=web" selects the list entry whose name is web.
	Path []string `json:"path"`
	// From and To are the old and the new value. Each is absent if the field is unset.
	From any `json:"from,omitempty"`
	To   any `json:"to,omitempty"`
	// Forced sets the value regardless of its old one. Such a change is never undone.
	Forced bool `json:"forced,omitempty"`
}

// Set returns a Field that changes from one value to another.
func Set(from, to any, path ...string) Field {
	return Field{Path: path, From: normalize(from), To: normalize(to)}
}

// Force returns a Field that is set unconditionally and never undone.
func Force(to any, path ...string) Field { return Field{Path: path, To: normalize(to), Forced: true} }

// ReverseFields returns the changes that undo all, omitting forced ones.
func ReverseFields(all []Field) []Field {
	var out []Field
	for _, f := range all {
		if !f.Forced {
			out = append(out, Field{Path: f.Path, From: f.To, To: f.From})
		}
	}
	return out
}

// String returns the field's line in a diff.
func (f Field) String() string {
	if f.Forced {
		return strings.Join(f.Path, ".") + " → " + formatValue(f.To)
	}
	return strings.Join(f.Path, ".") + ": " + formatValue(f.From) + " → " + formatValue(f.To)
}

func formatValue(v any) string {
	if v == nil {
		return "–"
	}
	b, _ := json.Marshal(v) // it came from JSON
	if r := []rune(string(b)); len(r) > 60 {
		return string(r[:59]) + "…"
	}
	return string(b)
}

// normalize returns a deep copy of v as it would be decoded from JSON.
func normalize(v any) (out any) {
	if b, err := json.Marshal(v); err == nil {
		_ = json.Unmarshal(b, &out)
	}
	return out
}

func equalJSON(a, b any) bool { return reflect.DeepEqual(normalize(a), normalize(b)) }

// Get returns the value at path, or nil if there is none.
func Get(v any, path ...string) any {
	for _, step := range path {
		list, _ := v.([]any)
		m, _ := v.(Object)
		v = m[step]
		if i := entryIndex(list, step); i >= 0 {
			v = list[i]
		}
	}
	return v
}

// Text is like Get, but returns a string.
func Text(v any, path ...string) string {
	s, _ := Get(v, path...).(string)
	return s
}

// List is like Get, but returns a list.
func List(v any, path ...string) []any {
	l, _ := Get(v, path...).([]any)
	return l
}

// Map is like Get, but returns a nested object.
func Map(v any, path ...string) Object {
	m, _ := Get(v, path...).(Object)
	return m
}

// entryIndex returns the index of the list entry that a path element such as "name=web" selects, or -1.
func entryIndex(list []any, step string) int {
	key, value, _ := strings.Cut(step, "=")
	return slices.IndexFunc(list, func(e any) bool { return Get(e, key) == value })
}

// set sets the value at path in v and returns the result. A nil value removes it.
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
	m[path[0]] = set(m[path[0]], path[1:], to)
	if m[path[0]] == nil {
		delete(m, path[0])
	}
	return m
}

// setEntry is set for a path that starts with a list entry. A missing entry is added only as a whole.
func setEntry(list []any, path []string, to any) []any {
	if i := entryIndex(list, path[0]); i >= 0 {
		list[i] = set(list[i], path[1:], to)
	} else if len(path) == 1 {
		list = append(list, to)
	}
	return slices.DeleteFunc(list, func(e any) bool { return e == nil })
}
