package diagnose_test

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// withoutLogs removes the WALs of all members, and with them the cluster ID.
func withoutLogs(w *stories.World) *stories.World {
	for _, m := range []string{"m1", "m2", "m3"} {
		w.Damaged(m, cluster.DamageWALMissing)
		d := &w.Member(m).Disk.Value
		d.Log, d.ClusterID, d.MemberID = cluster.Unknown[cluster.Log]("no log"), cluster.Unknown[cluster.ID]("no log"), cluster.Unknown[cluster.ID]("no log")
	}
	return w
}

// While snapshots may exist in an unreadable location, the data is not declared lost and page
// recovery is not recommended.
func TestUnreadSnapshotsAreNotLost(t *testing.T) {
	place := func(w *stories.World) {
		w.Facts.Config.Snapshots = []cluster.SnapshotPlace{{Host: "hm1", Path: "/mnt/nfs"}}
		w.Node("m1").Places = []cluster.BackupPlace{{Path: "/mnt/nfs", Files: cluster.Unknown[int]("no such file or directory")}}
	}
	for name, unread := range map[string]func(*stories.World){
		"a location that is not mounted": place,
		"an unreachable host":            func(w *stories.World) { w.Facts.Config.Snapshots = []cluster.SnapshotPlace{{Host: "nas", Path: "/b"}} },
		"a file that took too long": func(w *stories.World) {
			w.Facts.Hosts[0].Snapshots = []cluster.SnapshotFacts{{Path: "/b/x.db", DB: cluster.Unknown[cluster.DB]("not finished in time")}}
		},
	} {
		w := withoutLogs(stories.Serving().Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageDB).Damaged("m2", cluster.DamageDB).Damaged("m3", cluster.DamageDB))
		unread(w)
		d := diagnose.Diagnose(w.Facts)
		if d.Level.Data != diagnose.DUnknown || strings.Contains(d.Next, "remains") || !allows(d, diagnose.ActReadRest) || !forbids(d, diagnose.ActWipe) {
			t.Errorf("%s: %s, next %q, allowed %v, forbidden %v: %s", name, d.Level, d.Next, d.Allowed, d.Forbidden, d.Summary)
		}
		w.Snapshot(900)
		d = diagnose.Diagnose(w.Facts)
		if c, ok := d.Chosen(); !ok || d.Level.Data != diagnose.D2 || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "may be newer") {
			t.Errorf("%s, beside an older snapshot: got %s and %+v, want D2 with a doubt", name, d.Level, c)
		}
	}
	gone := withoutLogs(stories.Serving().Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageDB).Damaged("m2", cluster.DamageDB).Damaged("m3", cluster.DamageDB))
	gone.Facts.Config.Hosts = append(gone.Facts.Config.Hosts, cluster.Host{Name: "nas", Gone: true})
	gone.Facts.Config.Snapshots = []cluster.SnapshotPlace{{Host: "nas", Path: "/b"}}
	if d := diagnose.Diagnose(gone.Facts); d.Level.Data != diagnose.D3 {
		t.Errorf("a location on a host that is gone: got %s, want D3", d.Level)
	}
	d := diagnose.Diagnose(withoutLogs(stories.Serving().Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageDB).Damaged("m2", cluster.DamageDB).Damaged("m3", cluster.DamageDB)).Facts)
	if d.Level.Data != diagnose.D3 || !forbids(d, diagnose.ActWipe) {
		t.Errorf("only damaged dbs: got %s with forbidden %v, want D3 and no wipe", d.Level, d.Forbidden)
	}
}

// A damaged db, or one without its WAL, is offered if nothing else is usable. The operator must name it.
func TestDamagedDBMustBeNamed(t *testing.T) {
	broken := func(w *stories.World) *stories.World {
		return w.Damaged("m1", cluster.DamageDB).Damaged("m2", cluster.DamageDB).Damaged("m3", cluster.DamageDB)
	}
	for _, c := range []struct {
		name      string
		world     *stories.World
		offered   int
		scattered bool
		chosen    selection.CandidateKind
	}{
		{"dbs damaged, WALs gone", withoutLogs(broken(stories.Serving().Dead("m1", "m2", "m3"))), 3, true, ""},
		{"dbs intact, WALs gone", withoutLogs(stories.Serving().Dead("m1", "m2", "m3")), 3, false, ""},
		{"dbs damaged, WALs intact", broken(stories.Serving().Dead("m1", "m2", "m3")), 3, true, ""},
		{"a snapshot besides", withoutLogs(broken(stories.Serving().Dead("m1", "m2", "m3"))).Snapshot(900), 3, true, selection.FromSnapshot},
		{"one db is intact", stories.Serving().Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageDB).Damaged("m2", cluster.DamageDB), 0, false, selection.FromSurvivor},
		{"nothing is wrong", stories.Serving(), 0, false, selection.FromQuorum},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := diagnose.Diagnose(c.world.Facts)
			offered := 0
			for _, x := range d.Candidates {
				if x.Kind != selection.FromPages {
					continue
				}
				offered++
				if x.Chosen || x.NeedsPageRecovery != c.scattered || x.Loss.Proven || x.Loss.Revisions.OK || x.Loss.Doubt == nil || x.DB == "" {
					t.Errorf("got %+v, want an unchosen candidate with an unknown loss", x)
				}
			}
			chosen, ok := d.Chosen()
			if offered != c.offered || chosen.Kind != c.chosen || ok != (c.chosen != "") {
				t.Fatalf("%d offered, chosen %q: %+v", offered, chosen.Kind, d.Candidates)
			}
			if c.chosen == "" && (!strings.HasPrefix(d.Next, "salvor recover --source remains:m") || !strings.Contains(d.Summary.String(), "--source remains:m")) {
				t.Errorf("got next %q and summary %q, want both to name remains", d.Next, d.Summary)
			}
		})
	}
}

// A WAL is replayed on another member's db only if that db is the regular file, and not a snapshot
// that was received from the leader.
func TestReceivedDBIsNotLentToOtherMembers(t *testing.T) {
	for _, received := range []string{"", "/var/lib/etcd/member/snap/0000000000000064.snap.db"} {
		w := stories.Serving().Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageDB).Damaged("m3", cluster.DamageDB)
		w.Member("m2").Disk.Value.Received = received
		for _, c := range diagnose.Diagnose(w.Facts).Candidates {
			if c.ID == "survivor:m1" && (c.Integrity == selection.Unusable) != (received != "") {
				t.Errorf("received %q: got m1's WAL on db %q as %s, want it usable only without a received db", received, c.DB, c.Integrity)
			}
			if c.ID == "survivor:m2" && c.Integrity == selection.Unusable {
				t.Errorf("received %q: m2 is unusable, want it to use its own db", received)
			}
		}
	}
}

// The readable pages of a damaged db keep more than a backup that is weeks older.
func TestPagesOrOldBackup(t *testing.T) {
	for age, want := range map[time.Duration]string{time.Hour: "salvor case plan", 30 * 24 * time.Hour: "salvor recover --source remains:m1"} {
		w := withoutLogs(stories.Serving().Gone("m2", "m3").Dead("m1")).Snapshot(20)
		disk := &w.Member("m1").Disk.Value
		disk.Damage = append(disk.Damage, cluster.Damage{Kind: cluster.DamageDB, What: "a torn page"})
		w.Facts.Hosts[0].Snapshots[0].Modified = w.Facts.At.Add(-age)
		d := diagnose.Diagnose(w.Facts)
		if d.Next != want || !allows(d, diagnose.ActRebuild) || !allows(d, diagnose.ActRestore) {
			t.Errorf("with a backup %s old: next is %q, want %q; advice: %v", age, d.Next, want, d.Allowed)
		}
		if !strings.Contains(d.Summary.String(), "damaged but newer than the backup") {
			t.Errorf("with a backup %s old: the summary %q does not offer both", age, d.Summary)
		}
	}
}

// A damaged db is restored from loose pages. Their objects were not read, so their hazards are unknown.
func TestHazardsOfScatteredPagesAreUnknown(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		w := stories.Serving().Gone("m2", "m3").Dead("m1")
		if w.Member("m1").Hazards = cluster.Is(cluster.Hazards{System: "uid"}); damaged {
			w.Damaged("m1", cluster.DamageDB)
		}
		if c := candidate(withoutLogs(w), "remains:m1"); c.NeedsPageRecovery != damaged || (c.HazardsUnknown != nil) != damaged {
			t.Errorf("damaged: %t; got %+v", damaged, c)
		}
	}
}
