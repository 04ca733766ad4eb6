package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Within one history, all members have the same committed entries. If two members differ, they have
// diverged from a common past. Either disks were reverted and started without the other members, or
// a snapshot was restored with the cluster token of the cluster that it came from.

// fork is two members whose committed entries contradict each other.
type fork struct {
	a, b memberView
	why  i18n.Text
}

// twoHistories returns two members with different histories, if no quorum is serving. If they were
// started together they would hold different data permanently, so their disks are not a candidate.
func (v view) twoHistories() (fork, bool) {
	if v.quorumServing || v.quorumMayBeServing() {
		return fork{}, false // see findOtherHistory
	}
	for i, a := range v.members {
		for _, b := range v.members[i+1:] {
			if !v.sameLineage(a) || !v.sameLineage(b) {
				continue
			}
			if why := contradiction(a, b); !why.IsZero() {
				return fork{a, b, why}, true
			}
		}
	}
	lacking, _ := v.findLacking()
	return v.restoredApart(lacking)
}

// restoredApart looks for a fork among the members that lack a committed entry. Such a member was
// not reverted if it was restored with the original cluster token and has continued since.
func (v view) restoredApart(lacking []memberView) (fork, bool) {
	for _, m := range lacking {
		began, last := m.facts.Disk.Value.Log.Value.Restored, committedUpTo(m)
		for _, o := range v.members {
			if !v.sameLineage(o) || slices.ContainsFunc(lacking, func(l memberView) bool { return l.cfg.Name == o.cfg.Name }) {
				continue
			}
			if why := firstText(impossibleRevision(m, o), impossibleRevision(o, m)); !why.IsZero() {
				return fork{m, o, why}, true
			}
			if began > 0 && last > began && walIntact(o) && !shareRequest(m, o) {
				return fork{m, o, i18n.Textf("the WAL of %s starts with a restore and continues to entry %d; nothing in the WAL of %s shows the same history", m.cfg.Name, last, o.cfg.Name)}, true
			}
		}
	}
	return fork{}, false
}

// dbsDisagree reports whether members that lost their WALs have different revisions at one raft
// index. They had diverged before, and no WAL is left to show it.
func (v view) dbsDisagree() bool {
	revisions := map[uint64]int64{}
	for _, m := range v.members {
		if !walBehindDB(m) {
			continue
		}
		db := m.facts.Disk.Value.DB.Value
		if revision, ok := revisions[db.ConsistentIndex]; ok && revision != db.Revision {
			return true
		}
		revisions[db.ConsistentIndex] = db.Revision
	}
	return false
}

// shareRequest reports whether the WALs of two members have a request in common.
func shareRequest(a, b memberView) bool {
	for _, s := range a.facts.Disk.Value.Log.Value.Terms {
		for _, t := range b.facts.Disk.Value.Log.Value.Terms {
			if s.Sum > 0 && s.Sum == t.Sum && s.Term == t.Term {
				return true
			}
		}
	}
	return false
}

// markForkLossUnknown marks the loss of the members' data as unknown if there are two histories.
// The writes that exist only in the other history cannot be counted.
func (v view) markForkLossUnknown(cs []Candidate, k Conflicts) {
	var why i18n.Text
	if two, ok := v.twoHistories(); ok {
		why = i18n.Textf("%s and %s have each committed writes that the other lacks", two.a.cfg.Name, two.b.cfg.Name)
	}
	if k.Forked != "" {
		why = i18n.Textf("%s has committed writes that the others lack", k.Forked)
	}
	for i := range cs {
		if l := &cs[i].Loss; !why.IsZero() && !cs[i].stored() {
			l.Revisions, l.Objects = cluster.Unknown[int64]("%s", why), cluster.Unknown[int64]("%s", why)
		}
	}
}

// contradicts reports whether the committed entries of two members cannot be from one history.
func contradicts(a, b memberView) bool { return !contradiction(a, b).IsZero() }

// contradiction explains why the committed entries of two members cannot be from one history. It
// returns the zero Text if they can.
func contradiction(a, b memberView) i18n.Text {
	if why := termsOutOfOrder(a, b); !why.IsZero() {
		return why
	}
	if why := termsOutOfOrder(b, a); !why.IsZero() {
		return why
	}
	if why := firstText(impossibleRevision(a, b), impossibleRevision(b, a), removedByForce(a, b), removedByForce(b, a)); !why.IsZero() {
		return why
	}
	both := min(committedUpTo(a), committedUpTo(b))
	x, y := a.facts.Disk.Value.Log.Value, b.facts.Disk.Value.Log.Value
	if x.FirstIndex == 1 && y.FirstIndex == 1 && x.Restored != y.Restored && both > max(x.Restored, y.Restored) {
		return i18n.Textf("the WALs of %s and %s do not start with the same restore", a.cfg.Name, b.cfg.Name)
	}
	if s, t := x.TermAt(both), y.TermAt(both); s > 0 && t > 0 && s != t {
		return i18n.Textf("%s committed entry %d in term %d, but %s committed it in term %d", a.cfg.Name, both, s, b.cfg.Name, t)
	}
	for i, s := range x.Terms {
		for j, t := range y.Terms {
			if i == 0 || j == 0 || s.Term != t.Term || max(s.From, t.From) > both {
				continue // the oldest term in a WAL may have begun before the WAL does
			}
			if s.From != t.From {
				return i18n.Textf("term %d starts at entry %d in the WAL of %s, but at entry %d in the WAL of %s", s.Term, s.From, a.cfg.Name, t.From, b.cfg.Name)
			}
			if s.Sum != t.Sum && s.Sum > 0 && t.Sum > 0 {
				return i18n.Textf("the first request of term %d differs between the WALs of %s and %s", s.Term, a.cfg.Name, b.cfg.Name)
			}
		}
	}
	return i18n.Text{}
}

// termsOutOfOrder describes a committed entry of a that has a higher index but a lower term than a
// committed entry of b. Terms never decrease within one history.
func termsOutOfOrder(a, b memberView) i18n.Text {
	for _, p := range committed(a) {
		for _, q := range committed(b) {
			if p.index > q.index && p.term > 0 && p.term < q.term {
				return i18n.Textf("%s committed entry %d in term %d, but %s committed entry %d in term %d, so their histories differ", a.cfg.Name, p.index, p.term, b.cfg.Name, q.index, q.term)
			}
		}
	}
	return i18n.Text{}
}

// removedByForce describes the case that m has a different entry at the index where by, started with
// --force-new-cluster, removed the other members. It is unknown whether that entry was acknowledged.
func removedByForce(by, m memberView) i18n.Text {
	log := m.facts.Disk.Value.Log.Value
	for _, i := range by.facts.Disk.Value.Log.Value.Forced {
		if log.FirstIndex > 0 && log.FirstIndex <= i && i <= log.LastIndex && !slices.Contains(log.Forced, i) {
			return i18n.Textf("%s was started with --force-new-cluster and diverges at entry %d; %s has entries up to %d", by.cfg.Name, i, m.cfg.Name, log.LastIndex)
		}
	}
	return i18n.Text{}
}

// revisionSlack is how many revisions two readings may differ by if they were not simultaneous.
const revisionSlack = 1000

// impossibleRevision describes a revision of late that cannot follow from the state of early and the
// entries in between. An entry adds at most one revision, and never removes one.
func impossibleRevision(early, late memberView) i18n.Text {
	earlyIndex, earlyRevision := appliedState(early)
	lateIndex, lateRevision := appliedState(late)
	if most := revisionOf(late); justRestored(early) && earlyIndex > 0 && lateIndex >= earlyIndex && most.OK && most.Value < earlyRevision {
		return i18n.Textf("%s was restored at revision %d, but %s has at most revision %d, so their histories differ", early.cfg.Name, earlyRevision, late.cfg.Name, most.Value)
	}
	slackBelow, slackAbove := int64(revisionSlack), int64(revisionSlack)
	// Members that were restored from different snapshots have identical WALs, so only their exact
	// revisions distinguish them. A db needs no slack: it stores both values in one transaction.
	if !early.facts.Live.OK && early.facts.Disk.Value.Log.Value.Restored > 0 && late.facts.Disk.Value.Log.Value.Restored > 0 {
		if slackBelow = 0; !late.facts.Live.OK {
			slackAbove = 0
		}
	}
	revisionPlausible := lateRevision >= earlyRevision-slackBelow && lateRevision-earlyRevision <= int64(lateIndex-earlyIndex)+slackAbove
	if earlyIndex == 0 || lateIndex < earlyIndex || revisionPlausible {
		return i18n.Text{}
	}
	return i18n.Textf("%s had revision %d at entry %d, but %s has revision %d at entry %d, so their histories differ", early.cfg.Name, earlyRevision, earlyIndex, late.cfg.Name, lateRevision, lateIndex)
}

// appliedState returns a member's applied index and the revision at that index, or 0 if unknown.
func appliedState(m memberView) (index uint64, revision int64) {
	d := m.facts.Disk.Value.DB
	switch {
	case m.facts.Live.OK:
		return m.facts.Live.Value.AppliedIndex, m.facts.Live.Value.Revision
	case m.facts.Disk.OK && d.OK && !isRunning(m) && usableDB(m) && !hasMismatchedWAL(m):
		return d.Value.ConsistentIndex, d.Value.Revision
	}
	return 0, 0
}

// committedUpTo returns the last index in a member's WAL that the member knows to be committed.
func committedUpTo(m memberView) uint64 {
	d := m.facts.Disk.Value
	if !m.facts.Disk.OK || !d.Log.OK {
		return 0
	}
	index := max(d.Log.Value.Commit, d.Log.Value.SnapshotIndex)
	if !isRunning(m) && d.DB.OK && usableDB(m) && !hasMismatchedWAL(m) {
		index = max(index, d.DB.Value.ConsistentIndex)
	}
	return min(index, d.Log.Value.LastIndex)
}
