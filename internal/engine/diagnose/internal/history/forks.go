// Package history compares the copies of the data: whether they are from one sequence of writes,
// which disks were reverted, and which revisions are known to have existed. The rules report its
// results, and source selection acts on them.
package history

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Within one history, all members have the same committed entries. If two members differ, they have
// diverged from a common past. Either disks were reverted and started without the other members, or
// a snapshot was restored with the cluster token of the cluster that it came from.

// fork is two members whose committed entries contradict each other.
type fork struct {
	A, B view.Member
	Why  i18n.Text
}

// TwoHistories returns two members with different histories, if no quorum is serving. If they were
// started together they would hold different data permanently, so their disks are not a candidate.
func TwoHistories(v view.Cluster) (fork, bool) {
	if v.QuorumServing || v.QuorumMayBeServing() {
		return fork{}, false // see findOtherHistory
	}
	for i, a := range v.Members {
		for _, b := range v.Members[i+1:] {
			if !v.SameLineage(a) || !v.SameLineage(b) {
				continue
			}
			if why := view.FirstText(Contradiction(a, b), ObjectsContradict(v, a, b)); !why.IsZero() {
				return fork{a, b, why}, true
			}
		}
	}
	lacking, _ := findLacking(v)
	return findRestoredFork(v, lacking)
}

// findRestoredFork looks for a fork between a member that lacks a committed entry and one that has it.
// The former was not reverted if it was restored with the original cluster token and has continued since.
func findRestoredFork(v view.Cluster, lacking []view.Member) (fork, bool) {
	for _, m := range lacking {
		log, read := m.Log()
		lastCommitted := m.CommittedUpTo()
		continuedAfterRestore := read && log.Restored > 0 && lastCommitted > log.Restored
		for _, o := range v.Members {
			if !v.SameLineage(o) || slices.ContainsFunc(lacking, func(l view.Member) bool { return l.Config.Name == o.Config.Name }) {
				continue
			}
			if why := view.FirstText(impossibleRevision(m, o), impossibleRevision(o, m)); !why.IsZero() {
				return fork{m, o, why}, true
			}
			if continuedAfterRestore && o.WALIntact() && !ShareRequest(m, o) {
				return fork{m, o, i18n.Textf("the WAL of %s starts with a restore and continues to entry %d; nothing in the WAL of %s shows the same history", m.Config.Name, lastCommitted, o.Config.Name)}, true
			}
		}
	}
	return fork{}, false
}

// DbsDisagree reports whether the dbs of members that lost their WALs cannot be from one history. They had
// diverged before, and no WAL is left to show it.
func DbsDisagree(v view.Cluster) bool {
	var dbs []choice.Copy
	for _, m := range v.Members {
		if db, read := m.DB(); read && m.WALBehindDB() {
			dbs = append(dbs, choice.Copy{Index: db.ConsistentIndex, Revision: db.Revision, Exact: true})
		}
	}
	return slices.ContainsFunc(dbs, func(a choice.Copy) bool {
		return slices.ContainsFunc(dbs, func(b choice.Copy) bool { return !a.FitsAfter(b) && !b.FitsAfter(a) })
	})
}

// ShareRequest reports whether the WALs of two members have a request in common.
func ShareRequest(a, b view.Member) bool {
	logA, logB, read := view.Logs(a, b)
	return read && slices.ContainsFunc(logA.Terms, func(s cluster.TermStart) bool {
		return s.Sum > 0 && slices.ContainsFunc(logB.Terms, func(t cluster.TermStart) bool { return s.Sum == t.Sum && s.Term == t.Term })
	})
}

// Contradicts reports whether the committed entries of two members cannot be from one history.
func Contradicts(a, b view.Member) bool { return !Contradiction(a, b).IsZero() }

// Contradiction explains why the committed entries of two members cannot be from one history. It
// returns the zero Text if they can.
func Contradiction(a, b view.Member) i18n.Text {
	if why := termsOutOfOrder(a, b); !why.IsZero() {
		return why
	}
	if why := termsOutOfOrder(b, a); !why.IsZero() {
		return why
	}
	if why := view.FirstText(impossibleRevision(a, b), impossibleRevision(b, a), forcedRemovalConflict(a, b), forcedRemovalConflict(b, a)); !why.IsZero() {
		return why
	}
	if why := view.FirstText(neverMember(a, b), neverMember(b, a)); !why.IsZero() {
		return why
	}
	return view.FirstText(differentTerms(a, b), differentRequest(a, b))
}

// differentTerms describes a restore or a term that two WALs do not share, although both have committed it.
func differentTerms(a, b view.Member) i18n.Text {
	logA, logB, read := view.Logs(a, b)
	if !read {
		return i18n.Text{}
	}
	commonIndex := min(a.CommittedUpTo(), b.CommittedUpTo())
	if logA.FirstIndex == 1 && logB.FirstIndex == 1 && logA.Restored != logB.Restored && commonIndex > max(logA.Restored, logB.Restored) {
		return i18n.Textf("the WALs of %s and %s do not start with the same restore", a.Config.Name, b.Config.Name)
	}
	if s, t := logA.TermAt(commonIndex), logB.TermAt(commonIndex); s > 0 && t > 0 && s != t {
		return i18n.Textf("%s committed entry %d in term %d, but %s committed it in term %d", a.Config.Name, commonIndex, s, b.Config.Name, t)
	}
	for i, s := range logA.Terms {
		for j, t := range logB.Terms {
			if i == 0 || j == 0 || s.Term != t.Term || max(s.From, t.From) > commonIndex {
				continue // the oldest term in a WAL may have begun before the WAL does
			}
			if s.From != t.From {
				return i18n.Textf("term %d starts at entry %d in the WAL of %s, but at entry %d in the WAL of %s", s.Term, s.From, a.Config.Name, t.From, b.Config.Name)
			}
			if s.Sum != t.Sum && s.Sum > 0 && t.Sum > 0 {
				return i18n.Textf("the first request of term %d differs between the WALs of %s and %s", s.Term, a.Config.Name, b.Config.Name)
			}
		}
	}
	return i18n.Text{}
}

// differentRequest describes an index at which two members have committed different requests. That shows
// a fork whose beginning has been purged, as long as the WALs overlap.
func differentRequest(a, b view.Member) i18n.Text {
	logA, logB, read := view.Logs(a, b)
	if !read {
		return i18n.Text{}
	}
	others := logB.Samples
	for _, s := range logA.Samples {
		i, found := slices.BinarySearchFunc(others, s, func(x, y cluster.RequestSample) int { return cmp.Compare(x.Index, y.Index) })
		if found && others[i].Sum != s.Sum {
			return i18n.Textf("%s and %s committed different requests as entry %d", a.Config.Name, b.Config.Name, s.Index)
		}
	}
	return i18n.Text{}
}

// termsOutOfOrder describes a committed entry of a that has a higher index but a lower term than a
// committed entry of b. Terms never decrease within one history.
func termsOutOfOrder(a, b view.Member) i18n.Text {
	for _, p := range committedEntries(a) {
		for _, q := range committedEntries(b) {
			if p.Index > q.Index && p.Term > 0 && p.Term < q.Term {
				return i18n.Textf("%s committed entry %d in term %d, but %s committed entry %d in term %d, so their histories differ", a.Config.Name, p.Index, p.Term, b.Config.Name, q.Index, q.Term)
			}
		}
	}
	return i18n.Text{}
}

// forcedRemovalConflict explains the conflict if the member forced, started with --force-new-cluster, removed
// the others at an index where m has a different entry. It is unknown whether that entry was acknowledged.
func forcedRemovalConflict(forced, m view.Member) i18n.Text {
	forcedLog, log, read := view.Logs(forced, m)
	if !read {
		return i18n.Text{}
	}
	for _, i := range forcedLog.Forced {
		hasOtherEntry := log.FirstIndex > 0 && log.FirstIndex <= i && i <= log.LastIndex && !slices.Contains(log.Forced, i)
		// m's WAL may no longer reach back that far, but it has continued under the ID that was removed.
		continuedAfterRemoval := log.FirstIndex > i && hasRemoved(forced, m) && forced.IsAlone()
		// m's own db shows the fork too, unless the forced member's db did not record the removal either.
		missedRemoval := log.FirstIndex > i && passedWithoutRemoval(m, i) && !passedWithoutRemoval(forced, i)
		if hasOtherEntry || continuedAfterRemoval || missedRemoval {
			return i18n.Textf("%s was started with --force-new-cluster and diverges at entry %d; %s has entries up to %d", forced.Config.Name, i, m.Config.Name, log.LastIndex)
		}
	}
	return i18n.Text{}
}

// hasRemoved reports whether the db of one member is known to list another as removed.
func hasRemoved(by, m view.Member) bool {
	db, read := by.DB()
	id, known := m.ID().Get()
	return read && known && slices.Contains(db.RemovedMembers, id)
}

// passedWithoutRemoval reports whether a member's db has applied an index, and lists no removed member.
func passedWithoutRemoval(m view.Member, index uint64) bool {
	db, known := ownDB(m)
	return known && db.ConsistentIndex >= index && len(db.RemovedMembers) == 0
}

// neverMember explains the conflict if the history of other has passed the end of m's WAL, and has neither
// added nor removed m. It skips a WAL that starts at entry 1: a new member receives those entries before
// the one that added it.
func neverMember(m, other view.Member) i18n.Text {
	id, hasID := m.ID().Get()
	log, hasLog := m.Log()
	db, hasDB := ownDB(other)
	coversWAL := hasLog && hasDB && other.WALShowsBootstrap() && db.ConsistentIndex >= log.LastIndex
	if !hasID || !coversWAL || log.FirstIndex <= 1 {
		return i18n.Text{}
	}
	listed := slices.ContainsFunc(slices.Concat(db.Members, other.MemberList()), func(e cluster.MemberEntry) bool { return e.ID == id })
	if listed || slices.Contains(db.RemovedMembers, id) {
		return i18n.Text{}
	}
	return i18n.Textf("%s has entries up to %d, but was never a member in the history of %s", m.Config.Name, log.LastIndex, other.Config.Name)
}

// ownDB returns a member's db, and whether it reliably shows the membership in the history of its WAL.
func ownDB(m view.Member) (cluster.DB, bool) {
	db, read := m.DB()
	return db, read && m.UsableDB() && !m.HasMismatchedWAL() && len(db.Members) > 0
}

// revisionSlack is how many revisions two readings may differ by if they were not simultaneous.
const revisionSlack = 1000

// impossibleRevision describes a revision of late that cannot follow from the state of early and the
// entries in between. An entry adds at most one revision, and never removes one.
func impossibleRevision(early, late view.Member) i18n.Text {
	earlyIndex, earlyRevision := appliedState(early)
	lateIndex, lateRevision := appliedState(late)
	lateBound, isBounded := late.Revision().Get()
	if early.JustRestored() && earlyIndex > 0 && lateIndex >= earlyIndex && isBounded && lateBound < earlyRevision {
		return i18n.Textf("%s was restored at revision %d, but %s has at most revision %d, so their histories differ", early.Config.Name, earlyRevision, late.Config.Name, lateBound)
	}
	slackBelow, slackAbove := int64(revisionSlack), int64(revisionSlack)
	// A restore reuses terms and indexes, so the exact revisions may be all that distinguishes its history
	// from the old one, or from another restore. A db needs no slack: it stores both values in one transaction.
	anyRestored := early.WALShowsRestore() || late.WALShowsRestore()
	if anyRestored && !early.Facts.Live.OK {
		slackBelow = 0
		if !late.Facts.Live.OK {
			slackAbove = 0
		}
	}
	revisionPlausible := lateRevision >= earlyRevision-slackBelow && lateRevision-earlyRevision <= int64(lateIndex-earlyIndex)+slackAbove
	if earlyIndex == 0 || lateIndex < earlyIndex || revisionPlausible {
		return i18n.Text{}
	}
	return i18n.Textf("%s had revision %d at entry %d, but %s has revision %d at entry %d, so their histories differ", early.Config.Name, earlyRevision, earlyIndex, late.Config.Name, lateRevision, lateIndex)
}

// appliedState returns a member's applied index and the revision at that index, or 0 if unknown.
func appliedState(m view.Member) (index uint64, revision int64) {
	if live, responds := m.Facts.Live.Get(); responds {
		return live.AppliedIndex, live.Revision
	}
	if db, read := m.DB(); read && !m.Running() && m.UsableDB() && !m.HasMismatchedWAL() {
		return db.ConsistentIndex, db.Revision
	}
	return 0, 0
}
