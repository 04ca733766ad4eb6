package gather

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestHostWithAWALReadsTheBucketFirst(t *testing.T) {
	w := stories.Serving().Gone("m1", "m3").Dead("m2").Damaged("m2", cluster.DamageDB)
	if got, want := bucketReaders(w.Facts), []int{1, 0, 2}; !slices.Equal(got, want) {
		t.Errorf("got the hosts %v, want %v", got, want)
	}
}
