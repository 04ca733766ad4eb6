package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// If the disk is full too, the advice is not to defragment, because that writes a second db.
func TestQuotaAlarmOnFullDisk(t *testing.T) {
	for _, full := range []bool{false, true} {
		w := stories.HealthyControlPlane()
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Live.Value.Alarms = cluster.Is([]cluster.Alarm{{MemberID: 1, Type: "NOSPACE"}})
		}
		if full {
			w.Member("m2").Space.Value.TotalBytes, w.Member("m2").Space.Value.FreeBytes = 8<<30, 4096
		}
		d := diagnose.Diagnose(w.Facts)
		if allows(d, diagnose.ActFreeSpace) != full || allows(d, diagnose.ActCompact) == full {
			t.Errorf("full %t: got %s with %v, want to free space if full and to compact if not", full, d.Scenario, d.Allowed)
		}
	}
}

// A db is never near a quota that is disabled.
func TestDisabledQuotaIsNeverNear(t *testing.T) {
	for _, quota := range []int64{-1, 2 << 30} {
		w := stories.HealthyControlPlane()
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Live.Value.DBQuota, w.Member(n).Live.Value.DBSize, w.Member(n).Live.Value.DBInUse = quota, 19<<27, 19<<27
		}
		d := diagnose.Diagnose(w.Facts)
		if has(d.Findings, rules.NearQuota) != (quota > 0) {
			t.Errorf("quota %d: got %v, want etcd-db-near-quota only with a quota", quota, codesOf(d))
		}
	}
}

// etcd keeps serving for a while on a full disk, because its WAL is preallocated. The full disk is
// reported during that time.
func TestFullDiskOfServingMember(t *testing.T) {
	for _, c := range []struct {
		name string
		free uint64
		dead bool
		want rules.Code
	}{
		{"nothing is left, and it serves", 4096, false, rules.DiskFull},
		{"too little to start, and it serves", 40 << 20, false, rules.DiskFilling},
		{"too little to start", 40 << 20, true, rules.DiskFull},
		{"enough to start, and it serves", 1 << 30, false, rules.DiskFilling},
	} {
		w := stories.HealthyControlPlane()
		w.Member("m2").Space.Value.TotalBytes, w.Member("m2").Space.Value.FreeBytes = 100<<30, c.free
		if c.dead {
			w.Dead("m2")
		}
		d := diagnose.Diagnose(w.Facts)
		for _, code := range []rules.Code{rules.DiskFull, rules.DiskFilling} {
			if _, told := find(d, code); told != (code == c.want) {
				t.Errorf("%s: %s reported = %v, want only %s", c.name, code, told, c.want)
			}
		}
		if allows(d, diagnose.ActFreeSpace) != (c.want == rules.DiskFull) || allows(d, diagnose.ActRestore) {
			t.Errorf("%s: got %s with wrong advice %v", c.name, d.Scenario, d.Allowed)
		}
	}
}
