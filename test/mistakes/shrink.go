package mistakes

import (
	"reflect"
	"slices"
)

// Shrink returns a shorter and simpler life for which fails is still true. It removes events, first in
// groups and then one at a time, and then the options of those that are left.
func Shrink(life Life, fails func(Life) bool) Life {
	for _, size := range []int{4, 1} {
		for end := len(life); end >= size; end -= size {
			if shorter := slices.Concat(life[:end-size], life[end:]); fails(shorter) {
				life = shorter
			}
		}
	}
	for i := range life {
		for _, simplify := range []func(*Event){
			func(e *Event) { e.Kill, e.KillAfter, e.Term = "", 0, false },
			func(e *Event) { e.Elsewhere = false },
			func(e *Event) { e.RebuildOne = false },
		} {
			simpler := slices.Clone(life)
			simplify(&simpler[i])
			if !reflect.DeepEqual(simpler, life) && fails(simpler) {
				life = simpler
			}
		}
	}
	return life
}
