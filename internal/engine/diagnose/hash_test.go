package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// A hash that was skipped on purpose is not a failed observation.
func TestSkippedHashIsNotUnknown(t *testing.T) {
	w := stories.HealthyControlPlane()
	for _, n := range []string{"m1", "m2", "m3"} {
		l := &w.Member(n).Live.Value
		l.HashKV, l.CommonHash, l.HashSkipped = cluster.Known[cluster.HashKV]{}, cluster.Known[cluster.HashKV]{}, "not asked: large"
	}
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Healthy || len(d.Unknown) > 0 || d.Unread() != 0 || !isUnjudged(d, rules.Diverged) {
		t.Errorf("skipped on purpose: want healthy, got %s, unknown %v, unread %d, unjudged %v", d.Scenario, d.Unknown, d.Unread(), d.Unjudged)
	}
	w.Member("m2").Live.Value.HashSkipped = ""
	w.Member("m2").Live.Value.CommonHash = cluster.Unknown[cluster.HashKV]("time was up")
	if d := diagnose.Diagnose(w.Facts); d.Scenario != diagnose.Unreachable || d.Unread() != 1 {
		t.Errorf("failed hash: got %s with %d unread, want unreachable with 1", d.Scenario, d.Unread())
	}
}
