package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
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
	position
	by string
}

// isRunning reports whether a member is running, and so may write during the observation.
func isRunning(m memberView) bool { return m.facts.Live.OK || m.facts.Process.Value.Running }

// canCompare reports whether the state of by can be compared with m's WAL. Two running members
// cannot be compared, because they are read at different times and writes continue in between.
func (v view) canCompare(by, m memberView) bool {
	return v.sameLineage(by) && !(isRunning(by) && isRunning(m))
}

// lastCommitted returns the last committed entry that a member's WAL can be compared with. The
// entry's term is 0 if it is unknown.
func (v view) lastCommitted(against memberView) committedEntry {
	var out committedEntry
	for _, m := range v.members {
		if !v.canCompare(m, against) {
			continue
		}
		for _, p := range committed(m) {
			if p.index > out.index || p.index == out.index && p.term > out.term {
				out = committedEntry{p, m.cfg.Name}
			}
		}
	}
	return out
}

// committed returns the entries that a member knows to be committed. They come from its status,
// from the last hard state in its WAL, and from its db, which applies only committed entries.
func committed(m memberView) []position {
	var out []position
	if l := m.facts.Live; l.OK {
		out = append(out, position{0, l.Value.Index})
	}
	d := m.facts.Disk
	if !d.OK {
		return out
	}
	log := d.Value.Log.Value
	if d.Value.Log.OK {
		index := max(log.Commit, log.SnapshotIndex)
		out = append(out, position{log.TermAt(index), index})
	}
	if db := d.Value.DB; db.OK && usableDB(m) && !hasMismatchedWAL(m) {
		out = append(out, position{max(log.TermAt(db.Value.ConsistentIndex), db.Value.Term), db.Value.ConsistentIndex})
	}
	return out
}

// walIsFinal reports whether a member's WAL can be read to its end and no leader is appending to it.
func walIsFinal(m memberView) bool {
	return walIntact(m) && !hasFatalDamage(m) && (!m.facts.Live.OK || m.facts.Live.Value.Leader == 0)
}

// walHasEntry reports whether a member's WAL contains the entry at p. If either term is unknown, it
// reports whether the WAL reaches that far.
func walHasEntry(m memberView, p position) bool {
	log := m.facts.Disk.Value.Log.Value
	if term := log.TermAt(p.index); term > 0 && p.term > 0 {
		return term == p.term
	}
	return log.LastIndex >= p.index && log.LastTerm >= p.term
}

// lastTerm returns the highest term of any entry in the WALs that a member can be compared with,
// and the member that has the entry.
func (v view) lastTerm(against memberView) (term uint64, by string) {
	for _, m := range v.members {
		if v.canCompare(m, against) && walIntact(m) && m.facts.Disk.Value.Log.Value.LastTerm > term {
			term, by = m.facts.Disk.Value.Log.Value.LastTerm, m.cfg.Name
		}
	}
	return term, by
}

// revert is a set of members that lack a committed entry, with the evidence that disks were reverted.
type revert struct {
	members  []memberView
	missing  committedEntry
	evidence []i18n.Text
}

// findReverted returns the members that lack a committed entry or its term, if that proves that
// disks were reverted. Members that were merely down are included, since they lack the same entries.
func (v view) findReverted() revert {
	if v.quorumServing || v.quorumMayBeServing() {
		return revert{} // the WALs of a serving quorum keep changing and cannot be compared
	}
	short, why := v.findLacking()
	if _, two := v.restoredApart(short); two {
		return revert{}
	}
	if len(short) == 0 {
		return v.findInvalidElection()
	}
	return revert{short, v.lastCommitted(short[0]), why}
}

// findInvalidElection returns the voters that lack a committed entry, if one of them has an entry
// of a later term. Only reverted members elect a leader that lacks a committed entry. Unlike a
// short log, this cannot be replication lag, so it also applies to members that run.
func (v view) findInvalidElection() revert {
	if _, forked := v.twoHistories(); forked {
		return revert{}
	}
	voters := slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool {
		return !v.sameLineage(m) || !v.isVoter(m) || !walIntact(m) || v.isDuplicate(m)
	})
	for _, by := range voters {
		log, index := by.facts.Disk.Value.Log.Value, committedUpTo(by)
		entry := position{log.TermAt(index), index}
		lacking := slices.DeleteFunc(slices.Clone(voters), func(m memberView) bool { return !walIsFinal(m) || walHasEntry(m, entry) })
		if v.voters-len(lacking)-1 >= v.quorum {
			continue // the others may have committed the entry after that election (Raft paper, figure 8)
		}
		for _, m := range lacking {
			if term := m.facts.Disk.Value.Log.Value.LastTerm; term > log.LastTerm {
				why := i18n.Textf("%s has committed entry %d; the WAL of %s lacks it, but reaches the later term %d", by.cfg.Name, index, m.cfg.Name, term)
				return revert{lacking, committedEntry{entry, by.cfg.Name}, []i18n.Text{why}}
			}
		}
	}
	return revert{}
}

// findLacking returns a quorum that lacks a committed entry or a term, even if a restore explains that.
func (v view) findLacking() (short []memberView, why []i18n.Text) {
	var lacking, lackingTerm []memberView
	var entryEvidence, termEvidence []i18n.Text
	for _, m := range v.members {
		if !v.sameLineage(m) || !v.isVoter(m) || !walIsFinal(m) || v.isDuplicate(m) {
			continue
		}
		log := m.facts.Disk.Value.Log.Value
		if last := v.lastCommitted(m); !walHasEntry(m, last.position) {
			lacking = append(lacking, m)
			entryEvidence = append(entryEvidence, i18n.Textf("%s has committed entry %d, but the WAL of %s ends at entry %d, term %d", last.by, last.index, m.cfg.Name, log.LastIndex, log.LastTerm))
		}
		if term, by := v.lastTerm(m); log.Term < term {
			lackingTerm = append(lackingTerm, m)
			termEvidence = append(termEvidence, i18n.Textf("%s has an entry of term %d, so a quorum voted in that term, but %s has seen no term above %d", by, term, m.cfg.Name, log.Term))
		}
	}
	switch {
	case len(lacking) >= v.quorum:
		return lacking, entryEvidence
	case len(lackingTerm) >= v.quorum:
		return lackingTerm, termEvidence
	}
	return nil, nil
}

// isDuplicate reports whether a member runs on a copy of a data dir that its owner still has.
func (v view) isDuplicate(m memberView) bool {
	id := memberID(m)
	return v.usesOthersDataDir(m).reason != fit && slices.ContainsFunc(v.members, func(o memberView) bool {
		return o.cfg.Name != m.cfg.Name && cluster.Equal(memberID(o), id) && v.usesOthersDataDir(o).reason == fit
	})
}

// countCompleteWALs returns the number of voters whose WALs show what was acknowledged: they can be
// read to the end and contain every known committed entry. A WAL that lacks such an entry does not
// count, because it may have been longer once. Copies of one WAL count once.
func (v view) countCompleteWALs() int {
	n, counted := 0, map[cluster.ID]bool{}
	for _, m := range v.members {
		if !v.sameLineage(m) || !v.isVoter(m) || m.state == StateReverted {
			continue
		}
		last, id := v.lastCommitted(m), memberID(m)
		switch {
		case id.OK && counted[id.Value]:
		case walIntact(m) && walHasEntry(m, last.position):
			n, counted[id.Value] = n+1, true
		case !m.facts.Disk.OK && m.facts.Live.OK && m.facts.Live.Value.Index >= last.index:
			n++ // it responds and is up to date; only its files could not be read
		}
	}
	return n
}

// hasMismatchedWAL reports whether a member's db and WAL come from different histories.
func hasMismatchedWAL(m memberView) bool {
	for _, d := range m.facts.Disk.Value.Damage {
		if d.Kind == cluster.DamageOtherLog {
			return true
		}
	}
	return false
}

// markReverted sets the state of reverted members, unless they are already in a worse state.
func (v *view) markReverted() {
	for _, r := range v.findReverted().members {
		for i, m := range v.members {
			if m.cfg.Name == r.cfg.Name && (m.state == StateStopped || m.state == StateNoQuorum || m.state == StateStuck) {
				v.members[i].state = StateReverted
			}
		}
	}
}

// lossOfDisks returns the loss of recovering from the members' disks. No loss is known, and that is
// proven if the complete WALs intersect every possible quorum.
func (v view) lossOfDisks() Loss {
	n := v.countCompleteWALs()
	l := Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: n+v.quorum > v.voters}
	if l.Proven {
		return l
	}
	doubt := i18n.New("candidate.unproven", n, v.voters)
	if reverted := v.inState(StateReverted); len(reverted) > 0 {
		doubt = i18n.New("candidate.reverted", names(reverted))
	} else if v.voters == 1 {
		doubt = i18n.New("candidate.unproven-single")
	} else if n == 0 {
		doubt = i18n.New("candidate.unproven-none")
	} else if slices.ContainsFunc(v.members, func(m memberView) bool {
		return v.sameLineage(m) && v.isVoter(m) && walIntact(m) && !walHasEntry(m, v.lastCommitted(m).position)
	}) {
		doubt = i18n.New("candidate.unproven-short", n, v.voters)
	}
	l.Doubt = &doubt
	return l
}

// markRevertedFromFindings is like markReverted while a quorum serves. The leader then expects
// entries that a reverted member had acknowledged, so that member logs an error and exits. It must
// be replaced.
func (v *view) markRevertedFromFindings(fs []Finding) {
	if !v.quorumServing {
		return
	}
	for _, f := range fs {
		lostEntries := f.Code == LogLostEntries || f.Code == WipedRejoin
		if !lostEntries || f.Confidence == Possible {
			continue
		}
		for i, m := range v.members {
			if m.cfg.Name == f.Subject && v.sameLineage(m) && (m.state == StateStopped || m.state == StateStuck) {
				v.members[i].state = StateReverted
			}
		}
	}
}
