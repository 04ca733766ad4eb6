package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestARebuildStartsAboveEveryRecordedRevision(t *testing.T) {
	const seen = 3*plan.DefaultBump + 70
	type facts = cluster.Facts
	for name, c := range map[string]struct {
		record func(*facts)
		counts bool
	}{
		"nowhere":             {func(*facts) {}, false},
		"in a case":           {func(f *facts) { f.RecordedRevision = seen }, true},
		"in a host's journal": {func(f *facts) { f.Hosts[2].BuiltRevision = seen }, true},
		"in salvor.yaml":      {func(f *facts) { f.Config.Identity.Revision = seen }, true},
		"in an abandoned log": {func(f *facts) {
			f.Backups = cluster.Is([]cluster.BackupFacts{{Revision: seen, LastIndex: 9, Superseded: true}})
		}, true},
		"in a rehearsal":      {func(f *facts) { f.Backups = cluster.Is([]cluster.BackupFacts{{Revision: seen, Foreign: true}}) }, false},
		"in a damaged record": {func(f *facts) { f.RecordedRevision = 1 << 62 }, false},
	} {
		w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)
		c.record(&w.Facts)
		p, err := planFrom(w, theSnapshot)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		wantBump, wantMin := int64(plan.DefaultBump), int64(70)
		if c.counts {
			wantBump, wantMin = 4*plan.DefaultBump, seen
		}
		step, _ := p.Step(p.Expect.BuiltBy)
		if bump := step.Action.(action.BuildMember).Bump; bump != wantBump || p.Expect.MinRevision != wantMin || p.StartsAbove(seen) != c.counts {
			t.Errorf("%s: adds %d and verifies %d, want %d and %d", name, bump, p.Expect.MinRevision, wantBump, wantMin)
		}
	}
}
