package recreate

import (
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Difference is one field that would change. For a Secret, it has only the lengths of the values.
type Difference struct {
	Path   string `json:"path"`
	Before string `json:"before,omitempty"` // empty if the field would be added
	After  string `json:"after,omitempty"`  // empty if the field would be removed
}

// Differences compares two versions of an object, ignoring what the control plane writes.
func Differences(r worklist.Ref, before, after map[string]any) []Difference {
	return AllDifferences(r, forComparison(r, before), forComparison(r, after))
}

// AllDifferences is like Differences, but ignores no field.
func AllDifferences(r worklist.Ref, before, after map[string]any) (all []Difference) {
	for _, f := range fielddiff.Compare(before, after) {
		isSecret := IsSecretField(r, f.Path)
		if !equalJSON(f.From, f.To) {
			all = append(all, Difference{f.Path.String(), formatValue(f.From, isSecret), formatValue(f.To, isSecret)})
		}
	}
	return all
}

// IsSecretField reports whether the value of a field must not be shown. That includes a Secret's metadata, where
// tools keep copies of its data.
func IsSecretField(r worklist.Ref, p fielddiff.Path) bool {
	return r.Is("/Secret") && p.String() != "type" && p.String() != "immutable"
}

// forComparison returns a copy of an object in which an original and its restored copy are equal.
func forComparison(r worklist.Ref, body map[string]any) map[string]any {
	o := Object{Ref: r, Body: UserFields(r, body)}
	adapt(o)
	for _, w := range owners(o.Body, r.Namespace) {
		delete(w.entry, "uid")
	}
	if o.Is("batch/Job") && reflect.DeepEqual(edit.Get(o.Body, "metadata", "labels"), edit.Get(o.template(), "metadata", "labels")) {
		drop(o.Body, "metadata", "labels") // they are the default
	}
	return o.Body
}

// equalJSON compares two values of decoded JSON. Numbers of different types can be equal.
func equalJSON(a, b any) bool {
	if reflect.TypeOf(a) == reflect.TypeOf(b) { // as float64, large integers would be rounded
		return reflect.DeepEqual(a, b)
	}
	x, ok := float(a)
	y, alsoOK := float(b)
	return ok && alsoOK && x == y
}

const maxShown = 200

// formatValue formats a value for a Difference. It shortens long values, and hides secret ones.
func formatValue(v any, isSecret bool) string {
	if v == nil {
		return ""
	}
	s, plain := v.(string)
	if !plain {
		b, err := json.Marshal(v)
		if err != nil {
			return "?"
		}
		s = string(b)
	}
	if isSecret {
		return fmt.Sprintf("(%d bytes)", len(s))
	}
	if r := []rune(s); len(r) > maxShown {
		s = string(r[:maxShown]) + "…"
	}
	return s
}
