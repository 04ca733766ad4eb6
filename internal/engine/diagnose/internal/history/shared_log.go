package history

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// ShareOneLog reports whether the states of some running members can all come from one raft log.
// Under heavy load it can err toward false, so it only restricts the repair of a known conflict.
func ShareOneLog(members []view.Member) bool {
	for i, a := range members {
		for _, b := range members[:i] {
			if wasRestoredWithout(a, b) || wasRestoredWithout(b, a) {
				return false
			}
		}
	}
	return !AnyOutOfStep(members)
}

// LeftOutOfRestore reports whether a quorum was restored while a serving member kept its own log.
// That member is not damaged, and may have more writes than the majority.
func LeftOutOfRestore(v view.Cluster, m view.Member) bool {
	restored := 0
	for _, o := range v.InState(cluster.StateServing) {
		if wasRestoredWithout(o, m) {
			restored++
		}
	}
	return restored >= v.Quorum
}

// wasRestoredWithout reports whether m's log began with a restore that did not include other.
// Both members must be running.
func wasRestoredWithout(m, other view.Member) bool {
	log, otherLog, read := view.Logs(m, other)
	restoredTogether := read && log.Restored == otherLog.Restored && ShareRequest(m, other)
	if !m.WALShowsRestore() || restoredTogether {
		return false
	}
	live, responds := other.Facts.Live.Get()
	isFarBehind := responds && isFarBelowIndex(m, live.Index)
	return isFarBehind || Contradicts(other, m)
}

// isFarBelowIndex reports whether a member is current and yet far below a raft index, as it is after a
// restore, which counts entries from the start. A lagging member fails the linearizable read.
func isFarBelowIndex(m view.Member, index uint64) bool {
	live, responds := m.Facts.Live.Get()
	return responds && m.Linearizable() && index > 2*live.Index+revisionSlack
}

// PartlyRestored reports whether one running member was restored while another kept its old log.
// It uses only evidence that writes during the observation cannot produce.
func PartlyRestored(v view.Cluster, members []view.Member) bool {
	for _, m := range members {
		if !m.WALShowsRestore() {
			continue
		}
		for _, other := range members {
			aheadEarlier := v.Facts.AskedLast && !ShareRequest(m, other) && isFarBelowIndex(m, other.CommittedUpTo())
			if other.WALShowsBootstrap() || aheadEarlier {
				return true
			}
		}
	}
	return false
}

// AnyOutOfStep reports whether the states of two running members cannot come from one log.
func AnyOutOfStep(members []view.Member) bool {
	for _, a := range members {
		for _, b := range members {
			if revisionsConflict(a, b) || termsConflict(a, b) {
				return true
			}
		}
	}
	return false
}

// revisionsConflict reports whether b's revision exceeds a's by more than the raft entries between
// them can explain. An entry adds one revision at most, and never takes one back.
func revisionsConflict(a, b view.Member) bool {
	liveA, aResponds := a.Facts.Live.Get()
	liveB, bResponds := b.Facts.Live.Get()
	if !aResponds || !bResponds {
		return false
	}
	earliest, _, aKnown := revisionIndex(liveA)
	_, latest, bKnown := revisionIndex(liveB)
	gain := liveB.Revision - liveA.Revision
	return aKnown && bKnown && gain > 0 && earliest+uint64(gain) > latest
}

// revisionIndex returns the range of raft indexes in which a member's revision was read. A busy
// member applies entries while it reports its status; it reads its commit index after its revision.
func revisionIndex(m cluster.LiveMember) (earliest, latest uint64, known bool) {
	if m.Idle {
		return m.AppliedIndex, m.AppliedIndex, true
	}
	return m.AppliedBefore, m.Index, m.AppliedBefore > 0
}

// termsConflict reports whether two members have committed one entry in different terms. That
// happens when a majority of disks is reverted and elects a leader of its own.
func termsConflict(a, b view.Member) bool {
	logA, logB, read := view.Logs(a, b)
	if !read {
		return false
	}
	commonIndex := min(committedInLog(a, logA), committedInLog(b, logB))
	s, t := logA.TermAt(commonIndex), logB.TermAt(commonIndex)
	return s > 0 && t > 0 && s != t
}

// committedInLog returns the last entry in a running member's log that is committed. The commit
// index on disk lags. The live one applies only to a log that ends in the current term, because
// the leader may have replaced older entries since the log was read.
func committedInLog(m view.Member, log cluster.Log) uint64 {
	if live, responds := m.Facts.Live.Get(); responds && log.LastTerm == live.Term {
		return max(m.CommittedUpTo(), min(live.Index, log.LastIndex))
	}
	return m.CommittedUpTo()
}
