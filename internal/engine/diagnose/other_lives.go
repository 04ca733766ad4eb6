package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// A cluster that was begun anew, empty or from a snapshot, counts its revisions by itself. That
// it has more of them than what was left behind says nothing about what it lacks.

// findOtherLife finds the members that had a quorum under another cluster ID, and the old data
// of a cluster that has just started empty or was restored with a revision bump. After a
// rebuild by Salvor, the operator has already accepted the loss.
func findOtherLife(v view) []sighting {
	var out []sighting
	note := func(m memberView, why string) {
		r := revisionOf(m).Value
		if log := m.facts.Disk.Value.Log.Value; r == 0 && log.FromBirth { // its db is gone, and its log has it all
			r = 1 + log.RevisionsBeyondDB
		}
		if r > 1 && (r <= v.ownRevision() || !revisionOf(m).OK) { // a db that has more is HistoryRewound's
			out = append(out, sighting{m.cfg.Name, []any{r}, []string{why}})
		}
	}
	for _, m := range v.members {
		if id, _ := identity(m); v.foreign(m) && v.hadQuorum(m) && (v.fromBirth() || v.restoredByHand()) {
			note(m, fmt.Sprintf("%s has the data of cluster %s, which was of the same members; cluster %s was begun without it", m.cfg.Name, id, v.lineage.Value))
		}
	}
	if c, ok := v.lostByBump(); ok {
		why := fmt.Sprintf("%s has revision %d; without the billion that a restore added, the cluster is at %d", c.id, c.revision, v.ownRevision()-raised)
		out = append(out, sighting{c.id, []any{c.revision}, []string{why}})
	}
	if !v.newborn() {
		return out
	}
	for _, c := range v.copiesAsMembers() {
		if why := v.ofOtherLife(c); why != "" {
			note(c, why)
		}
	}
	return out
}

// hadQuorum tells data that several of the configured members have written together, or may
// have: a db that is broken, or was never written out, lists nobody.
func (v view) hadQuorum(m memberView) bool {
	here := 0
	for _, e := range memberList(m) {
		if slices.ContainsFunc(v.members, func(c memberView) bool { return cluster.SharesURL(e.PeerURLs, c.cfg.PeerURLs) }) {
			here++
		}
	}
	return (here > 1 || len(memberList(m)) == 0 && !m.facts.Live.OK) && !justRestored(m)
}

// copiesAsMembers are the usable copies of data dirs, named as candidates.
func (v view) copiesAsMembers() (out []memberView) {
	for _, h := range v.facts.Hosts {
		for _, f := range h.Copies {
			if c := v.copied(h.Name, f, cluster.Known[int64]{}); c.Integrity != Unusable {
				out = append(out, memberView{cfg: cluster.Member{Name: c.ID}, facts: cluster.MemberFacts{Disk: f.Disk}})
			}
		}
	}
	return out
}

// ofOtherLife says why a copy is none of the members' data; nothing where it may be.
func (v view) ofOtherLife(c memberView) (why string) {
	if v.foreign(c) {
		return c.cfg.Name + " has another cluster ID than the members, which began empty"
	}
	for _, m := range v.members {
		if v.sameLineage(m) {
			why = cmp.Or(why, contradiction(c, m))
		}
	}
	return why
}

// twoWays tells that only the operator can say which data counts.
func twoWays(fs []Finding) bool { return has(fs, HistoryRewound, OtherLife) }

// doubtBothWays then takes the proof and the count from every candidate.
func doubtBothWays(cs []Candidate, fs []Finding) {
	uncounted := uncountedLoss()
	for i, c := range cs {
		if l := &cs[i].Loss; l.NoneKnown() || l.Revisions.OK && has(fs, OtherLife) {
			l.Proven, l.Doubt, l.Revisions, l.Objects = false, uncounted.Doubt, uncounted.Revisions, uncounted.Objects
		}
		if c.Chosen && !c.stored() {
			cs[i].Why = i18n.New("candidate.one-history", c.ID)
		}
	}
}
