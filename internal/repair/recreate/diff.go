package recreate

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/salvor-project/salvor/internal/kube/edit"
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
func AllDifferences(r worklist.Ref, before, after map[string]any) []Difference {
	d := differ{secret: r.Is("/Secret")}
	d.compare("", before, after)
	return d.found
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

type differ struct {
	secret bool
	found  []Difference
}

// compare records the differences between two JSON values at path, descending into objects and lists.
func (d *differ) compare(path string, a, b any) {
	am, aMap := a.(map[string]any)
	bm, bMap := b.(map[string]any)
	al, aList := a.([]any)
	bl, bList := b.([]any)
	switch {
	case aMap && bMap:
		both := maps.Clone(am)
		maps.Copy(both, bm)
		for _, name := range slices.Sorted(maps.Keys(both)) {
			below := name
			if path != "" {
				below = path + "." + name
			}
			d.compare(below, am[name], bm[name])
		}
	case aList && bList:
		d.compareLists(path, al, bl)
	case !equalJSON(a, b):
		d.found = append(d.found, Difference{path, d.formatValue(path, a), d.formatValue(path, b)})
	}
}

// compareLists compares list items by name if all have one, and otherwise by index.
func (d *differ) compareLists(path string, a, b []any) {
	names := func(l []any) map[string]any {
		out := map[string]any{}
		for _, v := range l {
			if name := edit.Text(v, "name"); name != "" {
				out[name] = v
			}
		}
		return out
	}
	an, bn := names(a), names(b)
	if len(an) == len(a) && len(bn) == len(b) {
		both := maps.Clone(an)
		maps.Copy(both, bn)
		for _, name := range slices.Sorted(maps.Keys(both)) {
			d.compare(path+"["+name+"]", an[name], bn[name])
		}
		return
	}
	at := func(l []any, i int) any {
		if i < len(l) {
			return l[i]
		}
		return nil
	}
	for i := range max(len(a), len(b)) {
		d.compare(path+"["+strconv.Itoa(i)+"]", at(a, i), at(b, i))
	}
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

// formatValue formats a value for a Difference. It shortens long values, and hides those of a Secret.
func (d *differ) formatValue(path string, v any) string {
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
	if d.secret && !slices.Contains([]string{"type", "immutable"}, path) {
		return fmt.Sprintf("(%d bytes)", len(s))
	}
	if r := []rune(s); len(r) > maxShown {
		s = string(r[:maxShown]) + "…"
	}
	return s
}
