package spill

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// TestKeySorter checks that locations are returned in key order, with any memory limit.
func TestKeySorter(t *testing.T) {
	for _, limit := range []int{1, 100, 5000, 1 << 20} {
		random := rand.New(rand.NewPCG(1, uint64(limit)))
		s := &Sorter{limit: limit}
		want := map[bolt.Location]string{}
		for i := range 500 {
			key := fmt.Sprintf("%0*d", 1+random.IntN(40), random.IntN(1<<40))
			at := bolt.Location{Page: uint64(random.IntN(1 << 30)), Index: i}
			want[at] = key
			if err := s.Add([]byte(key), at); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		if err := s.Each(func(at bolt.Location) error { got = append(got, want[at]); return nil }); err != nil {
			t.Fatal(err)
		}
		s.Close()
		if len(got) != 500 || !slices.IsSorted(got) || slices.Contains(got, "") {
			t.Errorf("limit %d: got %d keys, sorted = %v; want 500 sorted keys", limit, len(got), slices.IsSorted(got))
		}
	}
}
