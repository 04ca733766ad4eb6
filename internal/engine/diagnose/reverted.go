package diagnose

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// A log that was synced does not become shorter, and a vote that was given is not
// forgotten. What was committed is therefore in the logs of a quorum, and so is
// the term of every entry, since its leader was elected by a quorum. Where fewer
// have it, disks were put back in time (by a snapshot of a volume or of a virtual
// machine, by a copy), or have lost what they said was written. Started together,
// such members go on without the rest: they use a term twice, and raft, which
// tells entries apart by term and index alone, leaves different data on the others
// for ever.

// proof is the furthest entry of which it is certain that it was committed, and
// the member that proves it.
type proof struct {
	position
	by string
}

// moving tells a member that may write while it is looked at.
func moving(m memberView) bool { return m.facts.Live.OK || m.facts.Process.Value.Running }

// speaksTo tells whether what one member knows may be held against another's log. Of
// two that run, each was read at a moment of its own, and writes go on in between.
func (v view) speaksTo(by, m memberView) bool { return v.sameLineage(by) && !(moving(by) && moving(m)) }

// agreed gives the furthest entry that may be held against a member. Its term is 0
// where nothing tells it.
func (v view) agreed(against memberView) proof {
	var out proof
	for _, m := range v.members {
		if !v.speaksTo(m, against) {
			continue
		}
		for _, p := range committed(m) {
			if p.index > out.index || p.index == out.index && p.term > out.term {
				out = proof{p, m.cfg.Name}
			}
		}
	}
	return out
}

// committed are the entries that a member itself knows as committed: by the last
// state in its log, by the db, which applies nothing else, and by its own answer.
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
	if db := d.Value.DB; db.OK && usableDB(m) && !twoLives(m) {
		out = append(out, position{max(log.TermAt(db.Value.ConsistentIndex), db.Value.Term), db.Value.ConsistentIndex})
	}
	return out
}

// settled tells a member whose log says all that it has: it can be read to its end,
// and no leader adds to it.
func settled(m memberView) bool {
	return wholeLog(m) && !crippled(m) && (!m.facts.Live.OK || m.facts.Live.Value.Leader == 0)
}

// holds tells that a member's log has an entry; where it does not tell the entry's
// term, that it reaches it.
func holds(m memberView, p position) bool {
	log := m.facts.Disk.Value.Log.Value
	if term := log.TermAt(p.index); term > 0 && p.term > 0 {
		return term == p.term
	}
	return log.LastIndex >= p.index && log.LastTerm >= p.term
}

// lastTerm is the highest term of which a log has an entry that may be held against a
// member.
func (v view) lastTerm(against memberView) (term uint64, by string) {
	for _, m := range v.members {
		if v.speaksTo(m, against) && wholeLog(m) && m.facts.Disk.Value.Log.Value.LastTerm > term {
			term, by = m.facts.Disk.Value.Log.Value.LastTerm, m.cfg.Name
		}
	}
	return term, by
}

// revert is a set of members that lack a committed entry, with the evidence that disks were reverted.
type revert struct {
	members  []memberView
	missing  proof
	evidence []string
}

// findReverted gives the members without which no quorum has what was committed, or
// knows the term of every entry; none when nothing proves that a disk was put back.
// One that was only away is among them, too: it lacks the same.
func (v view) findReverted() revert {
	if v.alive || v.perhapsAlive() {
		return revert{} // what moves is not compared with what stands
	}
	short, why := v.findLacking()
	if _, two := v.restoredApart(short); two {
		return revert{}
	}
	if len(short) == 0 {
		return v.findInvalidElection()
	}
	return revert{short, v.agreed(short[0]), why}
}

// findInvalidElection returns the voters that lack a committed entry, if one of them has an entry
// of a later term. Only reverted members elect a leader that lacks a committed entry. Unlike a
// short log, this cannot be replication lag, so it also applies to members that run.
func (v view) findInvalidElection() revert {
	if _, forked := v.twoHistories(); forked {
		return revert{}
	}
	voters := slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool {
		return !v.sameLineage(m) || !v.votes(m) || !wholeLog(m) || v.isDouble(m)
	})
	for _, by := range voters {
		log, index := by.facts.Disk.Value.Log.Value, settledUpTo(by)
		entry := position{log.TermAt(index), index}
		lacking := slices.DeleteFunc(slices.Clone(voters), func(m memberView) bool { return !settled(m) || holds(m, entry) })
		if v.voters-len(lacking)-1 >= v.quorum {
			continue // the others may have committed the entry after that election (Raft paper, figure 8)
		}
		for _, m := range lacking {
			if term := m.facts.Disk.Value.Log.Value.LastTerm; term > log.LastTerm {
				why := fmt.Sprintf("%s has committed entry %d; the log of %s lacks it, but reaches the later term %d", by.cfg.Name, index, m.cfg.Name, term)
				return revert{lacking, proof{entry, by.cfg.Name}, []string{why}}
			}
		}
	}
	return revert{}
}

// findLacking returns a quorum that lacks a committed entry or a term, even if a restore explains that.
func (v view) findLacking() (short []memberView, why []string) {
	var lacking, forgetful []memberView
	var less, older []string
	for _, m := range v.members {
		if !v.sameLineage(m) || !v.votes(m) || !settled(m) || v.isDouble(m) {
			continue
		}
		log := m.facts.Disk.Value.Log.Value
		if last := v.agreed(m); !holds(m, last.position) {
			lacking = append(lacking, m)
			less = append(less, fmt.Sprintf("%s knows entry %d as committed; the log of %s ends at entry %d, term %d", last.by, last.index, m.cfg.Name, log.LastIndex, log.LastTerm))
		}
		if term, by := v.lastTerm(m); log.Term < term {
			forgetful = append(forgetful, m)
			older = append(older, fmt.Sprintf("%s has an entry of term %d, whose leader a quorum elected; %s knows no term above %d", by, term, m.cfg.Name, log.Term))
		}
	}
	switch {
	case len(lacking) >= v.quorum:
		return lacking, less
	case len(forgetful) >= v.quorum:
		return forgetful, older
	}
	return nil, nil
}

// isDouble tells a copy of a data dir that its owner has too.
func (v view) isDouble(m memberView) bool {
	id := memberID(m)
	return v.borrowed(m).code != "" && slices.ContainsFunc(v.members, func(o memberView) bool {
		return o.cfg.Name != m.cfg.Name && cluster.Equal(memberID(o), id) && v.borrowed(o).code == ""
	})
}

// speaking counts the voters whose logs speak for what was acknowledged: they can
// be read to their end, and lack nothing that is known as committed. A log that
// lacks some of it may have had more once. Copies of one log speak once.
func (v view) speaking() int {
	n, heard := 0, map[cluster.ID]bool{}
	for _, m := range v.members {
		if !v.sameLineage(m) || !v.votes(m) || m.state == StateReverted {
			continue
		}
		last, id := v.agreed(m), memberID(m)
		switch {
		case id.OK && heard[id.Value]:
		case wholeLog(m) && holds(m, last.position):
			n, heard[id.Value] = n+1, true
		case !m.facts.Disk.OK && m.facts.Live.OK && m.facts.Live.Value.Index >= last.index:
			n++ // it answers, and only its files could not be read
		}
	}
	return n
}

// twoLives tells a db and a log that lie side by side and are not of one life.
func twoLives(m memberView) bool {
	for _, d := range m.facts.Disk.Value.Damage {
		if d.Kind == cluster.DamageOtherLog {
			return true
		}
	}
	return false
}

// markReverted gives the members that were put back in time their state. What is
// worse already stays that.
func (v *view) markReverted() {
	for _, r := range v.findReverted().members {
		for i, m := range v.members {
			if m.cfg.Name == r.cfg.Name && (m.state == StateStopped || m.state == StateNoQuorum || m.state == StateStuck) {
				v.members[i].state = StateReverted
			}
		}
	}
}

// lossOfDisks is what the members' disks lose together: nothing that is known, and
// nothing at all where the logs that speak intersect every quorum.
func (v view) lossOfDisks() Loss {
	n := v.speaking()
	l := Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: n+v.quorum > v.voters}
	if l.Proven {
		return l
	}
	doubt := i18n.New("candidate.unproven", n, v.voters)
	if back := v.with(StateReverted); len(back) > 0 {
		doubt = i18n.New("candidate.reverted", names(back))
	} else if v.voters == 1 {
		doubt = i18n.New("candidate.unproven-single")
	} else if n == 0 {
		doubt = i18n.New("candidate.unproven-none")
	} else if slices.ContainsFunc(v.members, func(m memberView) bool {
		return v.sameLineage(m) && v.votes(m) && wholeLog(m) && !holds(m, v.agreed(m).position)
	}) {
		doubt = i18n.New("candidate.unproven-short", n, v.voters)
	}
	l.Doubt = &doubt
	return l
}

// markForgetful does the same beside a living quorum, which asks a member that was put
// back for what it had: etcd says so itself, and ends. Such a member is replaced.
func (v *view) markForgetful(fs []Finding) {
	if !v.alive {
		return
	}
	for _, f := range fs {
		if f.Code != LogLostEntries && f.Code != WipedRejoin || f.Confidence == Possible {
			continue
		}
		for i, m := range v.members {
			if m.cfg.Name == f.Subject && v.sameLineage(m) && (m.state == StateStopped || m.state == StateStuck) {
				v.members[i].state = StateReverted
			}
		}
	}
}
