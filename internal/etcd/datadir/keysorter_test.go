package datadir

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestKeySorter checks that locations are returned in key order, with any memory limit.
func TestKeySorter(t *testing.T) {
	for _, limit := range []int{1, 100, 5000, 1 << 20} {
		random := rand.New(rand.NewPCG(1, uint64(limit)))
		s := &keySorter{limit: limit}
		want := map[location]string{}
		for i := range 500 {
			key := fmt.Sprintf("%0*d", 1+random.IntN(40), random.IntN(1<<40))
			at := location{page: uint64(random.IntN(1 << 30)), index: i}
			want[at] = key
			if err := s.add([]byte(key), at); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		if err := s.each(func(at location) error { got = append(got, want[at]); return nil }); err != nil {
			t.Fatal(err)
		}
		s.close()
		if len(got) != 500 || !slices.IsSorted(got) || slices.Contains(got, "") {
			t.Errorf("limit %d: got %d keys, sorted = %v; want 500 sorted keys", limit, len(got), slices.IsSorted(got))
		}
	}
}
