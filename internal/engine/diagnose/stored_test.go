package diagnose_test

import (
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

func candidate(w *stories.World, id string) selection.Candidate {
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		if c.ID == id {
			return c
		}
	}
	return selection.Candidate{}
}

func allGone() *stories.World { return stories.Serving().Gone("m1", "m2", "m3") }

// unopened makes a snapshot unread, and moves its file time by later.
func unopened(later time.Duration, packed, unpack string) func(*cluster.SnapshotFacts) {
	return func(s *cluster.SnapshotFacts) {
		s.Modified, s.Trailer, s.DB, s.Packed, s.Unpack = s.Modified.Add(later), "", cluster.Unknown[cluster.DB]("not read"), packed, unpack
	}
}

func TestSnapshotOrder(t *testing.T) {
	w, plain := allGone(), func(*cluster.SnapshotFacts) {}
	withSnapshot(w, "damaged", 99, func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerWrong })
	withSnapshot(w, "lower", 60, func(s *cluster.SnapshotFacts) { s.Modified = w.Facts.At })
	withSnapshot(withSnapshot(w, "b", 70, plain), "a", 70, plain)
	withSnapshot(w, "later", 70, func(s *cluster.SnapshotFacts) { s.Modified = w.Facts.At })
	var got []string
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		got = append(got, c.Path)
	}
	if want := []string{"later", "a", "b", "lower", "damaged"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestNewestPackedSnapshotIsAdvised(t *testing.T) {
	for unpack, want := range map[string]struct{ why, advice string }{
		"tar xf": {"candidate.packed", diagnose.ActUnpack},
		"":       {"candidate.packed-somehow", diagnose.ActUnpack + "-somehow"},
	} {
		w := allGone()
		for i, path := range []string{"/b/old", "/b/new", "/b/between"} {
			withSnapshot(w, path, 0, unopened([]time.Duration{0, 2, 1}[i]*time.Minute, "tar", unpack))
		}
		d := diagnose.Diagnose(w.Facts)
		if c := candidate(w, "snapshot:hm1:/b/new"); c.Why.Key != want.why || !allows(d, want.advice) || !strings.Contains(d.Summary.String(), "/b/new") || d.Next != "salvor diagnose" {
			t.Errorf("with the command %q: got %s, summary %q, allowed %v and next %q; want advice to unpack /b/new", unpack, c.Why.Key, d.Summary, d.Allowed, d.Next)
		}
	}
	w := withSnapshot(allGone(), "/b/x", 0, unopened(0, "", ""))
	if c := candidate(w, "snapshot:hm1:/b/x"); c.Why.Key != "candidate.unread" || allows(diagnose.Diagnose(w.Facts), diagnose.ActUnpack+"-somehow") {
		t.Errorf("a file that is not packed: got %s, want candidate.unread", c.Why.Key)
	}
}

func TestBackupsAreNotStaleWhileARecentOneIsUnread(t *testing.T) {
	for name, x := range map[string]struct {
		change func(*cluster.SnapshotFacts)
		stale  bool
	}{
		"unread":            {unopened(0, "", ""), false},
		"partly read":       {func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerUnread }, false},
		"unread and old":    {unopened(-1000*time.Hour, "", ""), true},
		"as old as the RPO": {unopened(-47*time.Hour, "", ""), false},
		"damaged":           {func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerWrong }, true},
	} {
		w := stories.HealthyControlPlane().WithoutVault()
		w.Facts.Hosts[0].Snapshots[0].Modified = w.Facts.At.Add(-2000 * time.Hour)
		if got := has(diagnose.Diagnose(withSnapshot(w, "/b/x", 80, x.change).Facts).Findings, rules.BackupStale); got != x.stale {
			t.Errorf("beside one that is %s stale = %v, want %v", name, got, x.stale)
		}
	}
}

func replayed() cluster.SnapshotOrigin {
	return cluster.SnapshotOrigin{Source: "vault:newest@end", At: allGone().Facts.At, Replayed: true}
}

// If all dbs are lost, a WAL (entries 51 to 101 here) is replayed on a snapshot of the same history.
func TestWALIsReplayedOnSnapshotOfSameHistory(t *testing.T) {
	type file = cluster.SnapshotFacts
	for name, x := range map[string]struct {
		change   func(*file, *cluster.BackupFacts)
		revision int64 // that of the base, or 0 if the snapshot is not a valid base
	}{
		"in its middle":                {func(*file, *cluster.BackupFacts) {}, 70},
		"at its first entry":           {func(s *file, _ *cluster.BackupFacts) { s.DB.Value.ConsistentIndex = 51 }, 70},
		"long before it":               {func(s *file, _ *cluster.BackupFacts) { s.DB.Value.ConsistentIndex = 40 }, 0},
		"at its end":                   {func(s *file, _ *cluster.BackupFacts) { s.DB.Value.ConsistentIndex = 101 }, 0},
		"of another term":              {func(s *file, _ *cluster.BackupFacts) { s.DB.Value.Term = 2 }, 0},
		"without the member":           {func(s *file, _ *cluster.BackupFacts) { s.DB.Value.Members = s.DB.Value.Members[1:] }, 0},
		"damaged":                      {func(s *file, _ *cluster.BackupFacts) { s.Trailer = cluster.TrailerWrong }, 0},
		"any snapshot":                 {func(s *file, _ *cluster.BackupFacts) { s.Origin.Replayed = false }, 0},
		"one with its writes":          {func(s *file, _ *cluster.BackupFacts) { s.Origin.Replayed, s.SameHistoryAs = false, []string{"m1"} }, 70},
		"such a one of etcd 3.4":       {func(s *file, _ *cluster.BackupFacts) { s.SameHistoryAs, s.DB.Value.Term = []string{"m1"}, 0 }, 70},
		"such a one of term 2":         {func(s *file, _ *cluster.BackupFacts) { s.SameHistoryAs, s.DB.Value.Term = []string{"m1"}, 2 }, 0},
		"with another member's writes": {func(s *file, _ *cluster.BackupFacts) { s.Origin.Replayed, s.SameHistoryAs = false, []string{"m9"} }, 0},
		"of a superseded timeline":     {func(_ *file, b *cluster.BackupFacts) { b.Superseded = true }, 0},
	} {
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageDB)
		disk := &w.Member("m1").Disk.Value
		disk.Log.Value.FirstIndex, disk.Log.Value.Terms = 51, []cluster.TermStart{{Term: 3, From: 1}}
		end := cluster.BackupFacts{ID: "newest@end", OnlineTargets: []string{"disk"}, ClusterID: disk.ClusterID.Value.String(), Created: w.Facts.At, Revision: 70, LastTerm: 3, LastIndex: 80}
		withSnapshot(w, "/b/s.db", 70, func(s *file) {
			s.Origin = replayed()
			s.DB.Value.ConsistentIndex, s.DB.Value.Term = 80, 3
			x.change(s, &end)
		})
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "plain"}, end})
		if c := candidate(w, "survivor:m1"); (c.Base != nil) != (x.revision > 0) || c.Reached() != x.revision {
			t.Errorf("%s: from %v to revision %d, want %d", name, c.Base, c.Reached(), x.revision)
		}
	}
}

func TestOnlyStandbyAcceptsOtherClustersReplay(t *testing.T) {
	for _, x := range []struct {
		of     string
		origin cluster.SnapshotOrigin
		taken  bool
	}{{"prod", replayed(), true}, {"prod", cluster.SnapshotOrigin{}, false}, {"", replayed(), false}} {
		path := "/b/" + cluster.ReplayedName(replayed().At) // the name proves nothing
		w := withSnapshot(allGone(), path, 70, func(s *cluster.SnapshotFacts) {
			s.Origin, s.DB.Value.Members = x.origin, []cluster.MemberEntry{{Name: "stranger"}}
		})
		w.Facts.Config.Standby.Of = x.of
		if _, c := chosen(w); (c.Path == path) != x.taken {
			t.Errorf("%+v: chose %q", x, c.ID)
		}
	}
}

func TestRemainsAtSameIndexAreOrderedByRevision(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for _, m := range []string{"m1", "m2", "m3"} {
		w.Damaged(m, cluster.DamageWALMissing).Member(m).Disk.Value.Log = cluster.Unknown[cluster.Log]("it is gone")
		w.Member(m).Disk.Value.ClusterID = cluster.Unknown[cluster.ID]("the log is gone")
	}
	w.Member("m2").Disk.Value.DB.Value.Revision++
	var got []string
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		if c.Kind == selection.FromPages {
			got = append(got, c.Member)
		}
	}
	if !slices.Equal(got, []string{"m2", "m1", "m3"}) {
		t.Errorf("got %v, want m2 first", got)
	}
}

// The ID of a sole member proves nothing: etcd derives the same one for every default setup.
func TestASnapshotIsRecognizedByMemberID(t *testing.T) {
	renamed := cluster.MemberEntry{ID: '1', Name: "renamed"}
	for want, list := range map[selection.Integrity][]cluster.MemberEntry{
		selection.Intact:   {renamed, {ID: 9, Name: "other"}},
		selection.Unusable: {renamed},
	} {
		w := withSnapshot(stories.Serving(), "s.db", 70, func(s *cluster.SnapshotFacts) { s.DB.Value.Members = list })
		if c := candidate(w, "snapshot:hm1:s.db"); c.Integrity != want {
			t.Errorf("with %d members the snapshot is %s, want %s", len(list), c.Integrity, want)
		}
	}
}
