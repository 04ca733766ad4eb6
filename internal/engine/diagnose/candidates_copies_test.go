package diagnose_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// withCopy adds a copy of m1's data dir that is ahead by the given numbers of revisions in its db,
// entries in its WAL, and committed entries.
func withCopy(w *stories.World, applied, logged, committed int64) *stories.World {
	d := stories.Serving().Member("m1").Disk.Value
	d.DB.Value.Revision += applied
	log := &d.Log.Value
	log.RevisionsBeyondDB, log.Commit = logged, log.LastIndex+uint64(committed)
	log.LastIndex += uint64(logged)
	log.ReachIndex, log.Exact = log.LastIndex, true
	w.Facts.Hosts[0].Copies = []cluster.CopyFacts{{Path: "/d/m1.old", Stray: true, Disk: cluster.Is(d)}}
	return w
}

// A restore without flags names its only member "default", so that name identifies no cluster.
func TestCopyWithOtherMembers(t *testing.T) {
	unnamed := cluster.MemberEntry{Name: "default", PeerURLs: []string{"http://localhost:2380"}}
	for name, tc := range map[string]struct {
		members []cluster.MemberEntry
		usable  bool
	}{
		"restored without flags": {[]cluster.MemberEntry{unnamed}, true},
		"another name":           {[]cluster.MemberEntry{{Name: "other", PeerURLs: unnamed.PeerURLs}}, false},
		"another address":        {[]cluster.MemberEntry{{Name: "default", PeerURLs: peerURLs("other")}}, false},
		"a second member":        {[]cluster.MemberEntry{unnamed, {Name: "other"}}, false},
	} {
		w := withCopy(allGone(), 0, 0, 0)
		w.Facts.Hosts[0].Copies[0].Disk.Value.DB.Value.Members = tc.members
		if c := candidate(w, "copy:hm1:/d/m1.old"); (c.Integrity == selection.Partial) != tc.usable {
			t.Errorf("%s: the copy is %s: %s", name, c.Integrity, c.Why)
		}
	}
}

// A newly bootstrapped cluster next to its old data is not healthy. A cluster that was restored, or
// has been in use for a long time, is assumed to be intended.
func TestEmptyClusterNextToOldData(t *testing.T) {
	for name, x := range map[string]struct {
		born           bool
		revision, more int64
		want           diagnose.Scenario
	}{
		"just bootstrapped":     {true, 90, 5000, diagnose.Rewound},
		"beside an old copy":    {true, 90, 0, diagnose.Healthy},
		"restored":              {false, 90, 5000, diagnose.Healthy},
		"bootstrapped long ago": {true, cluster.YoungClusterLimit, 50_000, diagnose.Healthy},
	} {
		w := withCopy(stories.Serving(), x.more, 0, 0)
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Disk.Value.Log.Value.FromBootstrap, w.Member(n).Live.Value.Revision = x.born, x.revision
		}
		if d := diagnose.Diagnose(w.Facts); d.Scenario != x.want {
			t.Errorf("%s: got %s %v, want %s", name, d.Scenario, codesOf(d), x.want)
		}
	}
}

// The copy is damaged, which is why it was moved aside, or could not be read.
func TestDamagedOrUnreadableCopy(t *testing.T) {
	damaged := func(d *cluster.Known[cluster.DataDir]) { d.Value.Damage = []cluster.Damage{{Kind: cluster.DamageDB}} }
	zeros := func(d *cluster.Known[cluster.DataDir]) { d.Value.DB = cluster.Unknown[cluster.DB]("zeros") }
	unread := func(d *cluster.Known[cluster.DataDir]) { *d = cluster.Unknown[cluster.DataDir]("too late") }
	for name, x := range map[string]struct {
		born    bool
		more    int64
		spoil   func(*cluster.Known[cluster.DataDir])
		serving diagnose.Scenario
		doubted bool
	}{
		"damaged":                   {true, 30, damaged, diagnose.Rewound, true},
		"damaged, and not ahead":    {true, 0, damaged, diagnose.Healthy, false},
		"damaged, beside a restore": {false, 30, damaged, diagnose.Healthy, true},
		"only a WAL":                {true, 30, zeros, diagnose.Rewound, true},
		"a WAL beside a restore":    {false, 30, zeros, diagnose.Healthy, false},
		"unread":                    {true, 0, unread, diagnose.Unreachable, true},
		"unread beside a restore":   {false, 0, unread, diagnose.Healthy, false},
	} {
		w := withCopy(stories.Serving(), x.more, x.more, x.more)
		x.spoil(&w.Facts.Hosts[0].Copies[0].Disk)
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Disk.Value.Log.Value.FromBootstrap = x.born
		}
		if d := diagnose.Diagnose(w.Facts); d.Scenario != x.serving {
			t.Errorf("%s: got %s %v, want %s", name, d.Scenario, codesOf(d), x.serving)
		}
		d := diagnose.Diagnose(w.Dead("m1", "m2", "m3").Facts)
		disks := d.Candidates[slices.IndexFunc(d.Candidates, func(c selection.Candidate) bool { return c.Kind == selection.FromDisks })]
		if disks.Loss.None() == x.doubted {
			t.Errorf("%s, stopped: got loss %+v, want doubted = %t", name, disks.Loss, x.doubted)
		}
	}
}

// A lagging member and its copy must not count as a quorum that lacks entries.
func TestCopyOfLaggingMemberIsNotARevert(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for _, n := range []string{"m1", "m3"} {
		d := &w.Member(n).Disk.Value
		log, db := &d.Log.Value, &d.DB.Value
		d.MemberID = w.Member("m1").Disk.Value.MemberID
		log.LastIndex, log.ReachIndex, log.Commit = log.LastIndex-10, log.ReachIndex-10, log.Commit-10
		db.ConsistentIndex, db.Revision = db.ConsistentIndex-10, db.Revision-10
	}
	got := codesOf(diagnose.Diagnose(w.Facts))
	if slices.Contains(got, rules.DiskReverted) || !slices.Contains(got, rules.DirOfOtherMember) {
		t.Errorf("got %v, want etcd-data-dir-of-other-member and no etcd-disk-reverted", got)
	}
}
