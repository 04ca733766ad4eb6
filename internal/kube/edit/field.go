package edit

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/salvor-project/salvor/internal/kube/fielddiff"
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
		return f.name() + " → " + formatValue(f.To)
	}
	return f.name() + ": " + formatValue(f.From) + " → " + formatValue(f.To)
}

func (f Field) name() string { return fielddiff.ParsePath(f.Path...).String() }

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
	for _, element := range path {
		if object, isObject := v.(Object); isObject { // a member's name may contain "="
			v = object[element]
		} else {
			v = fielddiff.ParseStep(element).Get(v)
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

// set sets the value at a path in o. A nil value removes it. A missing list entry is added only as a whole.
func set(o Object, elements []string, to any) {
	path := fielddiff.ParsePath(elements...)
	for depth, step := range slices.Backward(path) { // callers hold parts of o, so the innermost object is changed in place
		if parent := Map(path[:depth].Get(o)); parent != nil && step.Key == "" {
			changed, _ := fielddiff.Assignment(path[depth:], to).Set(parent)
			if parent[step.Name] = changed[step.Name]; parent[step.Name] == nil {
				delete(parent, step.Name)
			}
			return
		}
	}
}
