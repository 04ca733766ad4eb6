package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Raft assumes that a synced WAL never gets shorter and that a vote is never forgotten. Every
// committed entry is therefore in the WALs of a quorum. A quorum also knows the term of every entry,
// because it elected that term's leader.
//
// If fewer members have them, disks were reverted to an earlier state (from a volume snapshot, a VM
// snapshot or a copy), or lost writes that they had reported as synced. If such members are started
// together, they continue without the others and reuse a term. Raft identifies entries only by term
// and index, so the members then hold different data permanently.

// committedEntry is an entry that is known to be committed, and the member that shows it.
type committedEntry struct {
	view.Position
	KnownBy string
}

// canCompare reports whether the state of other can be compared with m's WAL. Two running members
// cannot be compared, because they are read at different times and writes continue in between.
func canCompare(v view.Cluster, other, m view.Member) bool {
	return v.SameLineage(other) && !(other.Running() && m.Running())
}

// LastCommitted returns the last committed entry that a member's WAL can be compared with. The
// entry's term is 0 if it is unknown.
func LastCommitted(v view.Cluster, against view.Member) committedEntry {
	var out committedEntry
	for _, m := range v.Members {
		if !canCompare(v, m, against) {
			continue
		}
		for _, p := range committedEntries(m) {
			if p.Index > out.Index || p.Index == out.Index && p.Term > out.Term {
				out = committedEntry{p, m.Config.Name}
			}
		}
	}
	return out
}

// committedEntries returns the entries that a member knows to be committed. They come from its status,
// from the last hard state in its WAL, and from its db, which applies only committed entries.
func committedEntries(m view.Member) []view.Position {
	var out []view.Position
	if live, responds := m.Facts.Live.Get(); responds {
		out = append(out, view.Position{Term: 0, Index: live.Index})
	}
	log, hasLog := m.Log()
	if hasLog {
		index := max(log.Commit, log.SnapshotIndex)
		out = append(out, view.Position{Term: log.TermAt(index), Index: index})
	}
	if db, hasDB := m.DB(); hasDB && m.UsableDB() && !m.HasMismatchedWAL() {
		applied := view.Position{Term: db.Term, Index: db.ConsistentIndex}
		if hasLog { // etcd 3.4 stores no term in the db
			applied.Term = max(applied.Term, log.TermAt(applied.Index))
		}
		out = append(out, applied)
	}
	return out
}

// walIsFinal reports whether a member's WAL can be read to its end and no leader is appending to it.
func walIsFinal(m view.Member) bool {
	live, responds := m.Facts.Live.Get()
	hasLeader := responds && live.Leader != 0
	return m.WALIntact() && !m.HasFatalDamage() && !hasLeader
}

// WALHasEntry reports whether a member's WAL contains the entry at p. If either term is unknown, it
// reports whether the WAL reaches that far.
func WALHasEntry(m view.Member, p view.Position) bool {
	log, read := m.Log()
	if !read {
		return false
	}
	if term := log.TermAt(p.Index); term > 0 && p.Term > 0 {
		return term == p.Term
	}
	return log.LastIndex >= p.Index && log.LastTerm >= p.Term
}

// highestTerm returns the highest term of any entry in the WALs that a member can be compared with,
// and the member that has the entry.
func highestTerm(v view.Cluster, against view.Member) (term uint64, by string) {
	for _, m := range v.Members {
		if log, read := m.Log(); read && canCompare(v, m, against) && m.WALIntact() && log.LastTerm > term {
			term, by = log.LastTerm, m.Config.Name
		}
	}
	return term, by
}

// revert is a set of members that lack a committed entry, with the evidence that disks were reverted.
type revert struct {
	Members      []view.Member
	MissingEntry committedEntry
	Evidence     []i18n.Text
}

// FindReverted returns the members that lack a committed entry or its term, if that proves that
// disks were reverted. Members that were merely down are included, since they lack the same entries.
func FindReverted(v view.Cluster) revert {
	if v.QuorumServing || v.QuorumMayBeServing() {
		return revert{} // the WALs of a serving quorum keep changing and cannot be compared
	}
	lacking, why := findLacking(v)
	if _, two := findRestoredFork(v, lacking); two {
		return revert{}
	}
	if len(lacking) == 0 {
		return findInvalidElection(v)
	}
	return revert{lacking, LastCommitted(v, lacking[0]), why}
}

// findInvalidElection returns the voters that lack a committed entry, if one of them has an entry
// of a later term. Only reverted members elect a leader that lacks a committed entry. Unlike a
// short log, this cannot be replication lag, so it also applies to members that run.
func findInvalidElection(v view.Cluster) revert {
	if _, forked := TwoHistories(v); forked {
		return revert{}
	}
	voters := slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool {
		return !v.SameLineage(m) || !v.IsVoter(m) || !m.WALIntact() || isDuplicate(v, m)
	})
	for _, committer := range voters {
		log, read := committer.Log()
		if !read {
			continue
		}
		index := committer.CommittedUpTo()
		entry := view.Position{Term: log.TermAt(index), Index: index}
		lacking := slices.DeleteFunc(slices.Clone(voters), func(m view.Member) bool { return !walIsFinal(m) || WALHasEntry(m, entry) })
		if v.Voters-len(lacking)-1 >= v.Quorum {
			continue // the others may have committed the entry after that election (Raft paper, figure 8)
		}
		for _, m := range lacking {
			if other, read := m.Log(); read && other.LastTerm > log.LastTerm {
				why := i18n.Textf("%s has committed entry %d; the WAL of %s lacks it, but reaches the later term %d", committer.Config.Name, index, m.Config.Name, other.LastTerm)
				return revert{lacking, committedEntry{entry, committer.Config.Name}, []i18n.Text{why}}
			}
		}
	}
	return revert{}
}

// findLacking returns a quorum that lacks a committed entry or a term, even if a restore explains that.
func findLacking(v view.Cluster) (members []view.Member, why []i18n.Text) {
	var lacking, lackingTerm []view.Member
	var entryEvidence, termEvidence []i18n.Text
	for _, m := range v.Members {
		log, read := m.Log()
		if !read || !v.SameLineage(m) || !v.IsVoter(m) || !walIsFinal(m) || isDuplicate(v, m) {
			continue
		}
		if last := LastCommitted(v, m); !WALHasEntry(m, last.Position) {
			lacking = append(lacking, m)
			entryEvidence = append(entryEvidence, i18n.Textf("%s has committed entry %d, but the WAL of %s ends at entry %d, term %d", last.KnownBy, last.Index, m.Config.Name, log.LastIndex, log.LastTerm))
		}
		if term, by := highestTerm(v, m); log.Term < term {
			lackingTerm = append(lackingTerm, m)
			termEvidence = append(termEvidence, i18n.Textf("%s has an entry of term %d, so a quorum voted in that term, but %s has seen no term above %d", by, term, m.Config.Name, log.Term))
		}
	}
	switch {
	case len(lacking) >= v.Quorum:
		return lacking, entryEvidence
	case len(lackingTerm) >= v.Quorum:
		return lackingTerm, termEvidence
	}
	return nil, nil
}

// isDuplicate reports whether a member runs on a copy of a data dir that its owner still has.
func isDuplicate(v view.Cluster, m view.Member) bool {
	id := m.ID()
	return checkDataDirOwner(v, m).Reason != view.NotBlocked && slices.ContainsFunc(v.Members, func(o view.Member) bool {
		return o.Config.Name != m.Config.Name && cluster.Equal(o.ID(), id) && checkDataDirOwner(v, o).Reason == view.NotBlocked
	})
}

// CompleteWALs returns the voters whose WALs show what was acknowledged: they can be
// read to the end and contain every known committed entry. A WAL that lacks such an entry does not
// count, because it may have been longer once. Copies of one WAL count once. Nor does the commit
// index of a running member replace its WAL, which may hold a later entry that a lost leader has acknowledged.
func CompleteWALs(v view.Cluster) (complete []view.Member) {
	counted := map[cluster.ID]bool{}
	for _, m := range v.Members {
		if !v.SameLineage(m) || !v.IsVoter(m) || m.State == cluster.StateReverted {
			continue
		}
		id, hasID := m.ID().Get()
		if isCopy := hasID && counted[id]; !isCopy && m.WALIntact() && WALHasEntry(m, LastCommitted(v, m).Position) {
			complete, counted[id] = append(complete, m), hasID
		}
	}
	return complete
}

// MarkReverted sets the state of reverted members, unless they are already in a worse state.
func MarkReverted(v *view.Cluster) {
	for _, r := range FindReverted(*v).Members {
		for i, m := range v.Members {
			if m.Config.Name == r.Config.Name && awaitsQuorum(m) {
				v.Members[i].State = cluster.StateReverted
			}
		}
	}
}

// awaitsQuorum reports whether a member is not serving, but would count toward a quorum once it does.
func awaitsQuorum(m view.Member) bool {
	return m.State == cluster.StateStopped || m.State == cluster.StateStuck || m.State == cluster.StateNoQuorum
}
