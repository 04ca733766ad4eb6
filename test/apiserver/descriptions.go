package apiserver

import (
	"slices"
	"strings"
	"unicode"

	"github.com/google/go-cmp/cmp"
)

// RewordedDescriptions treats the descriptions of two table columns as equal if most of their words are. Salvor has
// them from k8s.io/api, and each release of Kubernetes rewords some.
func RewordedDescriptions() cmp.Option {
	words := func(s string) []string {
		all := strings.FieldsFunc(strings.ToLower(s), func(r rune) bool { return !unicode.IsLetter(r) })
		slices.Sort(all)
		return slices.Compact(all)
	}
	isDescription := func(p cmp.Path) bool {
		index, ok := p.Index(-2).(cmp.MapIndex) // the last step is the assertion that the value is a string
		return ok && index.Key().String() == "description" && strings.Contains(p.GoString(), `["columnDefinitions"]`)
	}
	return cmp.FilterPath(isDescription, cmp.Comparer(func(a, b string) bool {
		x, y := words(a), words(b)
		common := slices.DeleteFunc(slices.Clone(x), func(w string) bool { return !slices.Contains(y, w) })
		return a == b || 2*len(common) > max(len(x), len(y))
	}))
}
