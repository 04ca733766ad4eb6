package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestNextCommandAfterAQuotaAlarm(t *testing.T) {
	for free, want := range map[uint64]string{1 << 39: "salvor recover", 4096: "salvor explain disk-full"} {
		w := stories.HealthyControlPlane()
		nospace(w)
		w.Member("m2").Space.Value.FreeBytes = free
		if d := diagnose.Diagnose(w.Facts); d.Next != want {
			t.Errorf("%d bytes free: next command %q, want %q", free, d.Next, want)
		}
	}
}

func TestNextCommandNamesASnapshotAheadOfDamagedMembers(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3").Damaged("m2", cluster.DamageDB).Damaged("m3", cluster.DamageDB).Snapshot(500)
	if d := diagnose.Diagnose(w.Facts); d.Scenario != diagnose.DataDamaged || d.Next != "salvor recover --source snapshot:hm1:/b/s.db" {
		t.Errorf("got scenario %s and next command %q, want data-damaged and the snapshot", d.Scenario, d.Next)
	}
}
