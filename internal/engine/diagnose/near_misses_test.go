package diagnose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestMostAdvancedOfEachKindComesFirst(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	w.Member("m2").Disk.Value.Log.Value.LastIndex++
	if _, c := chosen(w); c.ID != "disks" || c.Member != "m2" {
		t.Errorf("%s are led by %s, want m2", c.ID, c.Member)
	}
	for _, m := range []string{"m1", "m2", "m3"} {
		w.Damaged(m, cluster.DamageWALMissing).Member(m).Disk.Value.Log = cluster.Unknown[cluster.Log]("it is gone")
		w.Member(m).Disk.Value.ClusterID = cluster.Unknown[cluster.ID]("the log is gone")
	}
	w.Member("m2").Disk.Value.DB.Value.ConsistentIndex++
	all := diagnose.Diagnose(w.Facts).Candidates
	if i := slices.IndexFunc(all, func(c selection.Candidate) bool { return c.Kind == selection.FromPages }); i < 0 || all[i].Member != "m2" {
		t.Errorf("want m2's pages before the others': %+v", all)
	}
}

func TestAlarmFromHealthOnlyWithoutAlarmList(t *testing.T) {
	for _, listed := range []bool{true, false} {
		w := stories.Serving()
		w.Member("m1").Live.Value.Alarms.OK = listed
		w.Member("m1").Health = []cluster.EtcdHealth{{Health: cluster.Is(cluster.HealthAnswer{Reason: "ALARM NOSPACE"})}}
		if _, found := find(diagnose.Diagnose(w.Facts), rules.NoSpaceAlarm); found == listed {
			t.Errorf("alarm list was read = %v: found = %v, want the opposite", listed, found)
		}
	}
}

func TestAHardwareClockInLocalTimeIsNoFault(t *testing.T) {
	for off, want := range map[time.Duration]int{15 * time.Hour: 0, 16 * time.Hour: 1} {
		w := stories.HealthyControlPlane()
		c := &w.Node("m1").Clock.Value
		c.RTC = cluster.Is(c.System.Add(off))
		if got := diagnose.Diagnose(w.Facts).Findings; len(got) != want {
			t.Errorf("%s ahead: got %v, want %d findings", off, got, want)
		}
	}
}

func TestDeletionIsDoubtedWithUnreadVault(t *testing.T) {
	for _, vault := range []*cluster.Vault{nil, {}} {
		w := stories.HealthyControlPlane()
		w.EachObjects(func(o *cluster.APIObjects) { o.Definitions = cluster.Is([]string{}) })
		w.Facts.Config.Vault, w.Facts.Backups = vault, cluster.Known[[]cluster.BackupFacts]{}
		if f, _ := find(diagnose.Diagnose(w.Facts), rules.CRDDeleted); strings.Contains(fmt.Sprint(f.Against), "vault") != (vault != nil) {
			t.Errorf("vault configured = %v: got doubts %v, want the vault mentioned only if configured", vault != nil, f.Against)
		}
	}
}

// A forced quorum proves nothing while the members that it removed still have data.
func TestForcedQuorumProvesNothing(t *testing.T) {
	for proven, w := range map[bool]*stories.World{false: stories.Serving().Dead("m2").Gone("m3"), true: stories.Serving().Gone("m2", "m3")} {
		m := w.Member("m1")
		m.Live.Value.Members.Value, m.Process.Value.Command = m.Live.Value.Members.Value[:1], []string{"etcd", "--force-new-cluster"}
		if _, c := chosen(w); c.Loss.None() != proven {
			t.Errorf("%s loses %+v, want proven: %v", c.ID, c.Loss, proven)
		}
	}
}

func TestAFetchedFileIsAsOldAsItsBackup(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)
	made := w.Facts.At.Add(-48 * time.Hour)
	w.Facts.Hosts[0].Snapshots[0].SHA256 = "same"
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", SHA256: "same", Revision: 70, Created: made}})
	if _, c := chosen(w); c.Kind != selection.FromSnapshot || !c.Loss.Since.Equal(made) {
		t.Errorf("%s loses what was written since %s, want %s", c.ID, c.Loss.Since, made)
	}
}
