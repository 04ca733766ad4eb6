package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// A cluster that was recreated, either empty or from a snapshot, counts revisions independently of
// the old one. It can have a higher revision than the old data and still lack that data's writes.

// findDataLeftBehind finds the members that had a quorum under another cluster ID, and the old data
// of a cluster that has just started empty or was restored with a revision bump. After a
// rebuild by Salvor, the operator has already accepted the loss.
func findDataLeftBehind(v view) []occurrence {
	var out []occurrence
	note := func(m memberView, why i18n.Text) {
		r := revisionOf(m).Value
		if log := m.facts.Disk.Value.Log.Value; r == 0 && log.FromBirth { // the db is gone, but the WAL has all writes
			r = 1 + log.RevisionsBeyondDB
		}
		if r > 1 && (r <= v.ownRevision() || !revisionOf(m).OK) { // a db with a higher revision is reported as HistoryRewound
			out = append(out, occurrence{m.cfg.Name, []any{r}, []i18n.Text{why}})
		}
	}
	for _, m := range v.members {
		if id, _ := clusterIDOf(m); v.foreign(m) && v.hadQuorum(m) && (v.hasBootstrapWAL() || v.restoredByHand()) {
			note(m, i18n.Textf("%s has the data of cluster %s, which had the same members; cluster %s was created without that data", m.cfg.Name, id, v.lineage.Value))
		}
	}
	if c, ok := v.lostByBump(); ok {
		why := i18n.Textf("%s has revision %d; without the one billion that a restore added, the cluster is at revision %d", c.id, c.revision, v.ownRevision()-revisionBump)
		out = append(out, occurrence{c.id, []any{c.revision}, []i18n.Text{why}})
	}
	if !v.justBootstrapped() {
		return out
	}
	for _, c := range v.copiesAsMembers() {
		if why := v.whyOtherHistory(c); !why.IsZero() {
			note(c, why)
		}
	}
	return out
}

// hadQuorum reports whether several configured members wrote m's data together, or may have.
func (v view) hadQuorum(m memberView) bool {
	configured := 0
	for _, e := range memberList(m) {
		if slices.ContainsFunc(v.members, func(c memberView) bool { return cluster.SharesURL(e.PeerURLs, c.cfg.PeerURLs) }) {
			configured++
		}
	}
	// A db that is damaged or was never flushed lists no members, so it cannot be ruled out.
	listUnknown := len(memberList(m)) == 0 && !m.facts.Live.OK
	return (configured > 1 || listUnknown) && !justRestored(m)
}

// copiesAsMembers returns each usable copied data dir as a member, named by its candidate ID.
func (v view) copiesAsMembers() (out []memberView) {
	for _, c := range v.dirCopies() {
		if c.refusal.IsZero() {
			out = append(out, memberView{cfg: cluster.Member{Name: c.id}, facts: cluster.MemberFacts{Disk: c.Disk}})
		}
	}
	return out
}

// whyOtherHistory explains why a copy is not from the members' history, or returns the zero Text.
func (v view) whyOtherHistory(c memberView) (why i18n.Text) {
	if v.foreign(c) {
		return i18n.Textf("%s has a different cluster ID than the members, which started empty", c.cfg.Name)
	}
	for _, m := range v.members {
		if v.sameLineage(m) {
			why = firstText(why, contradiction(c, m))
		}
	}
	return why
}

// doubtRivalHistories marks the candidates' loss as unknown when there is a rival history.
func doubtRivalHistories(cs []Candidate, k Conflicts) {
	uncounted := uncountedLoss()
	for i, c := range cs {
		// A loss of zero ignores the other history. A recreated cluster counts revisions independently,
		// so there every count is meaningless.
		l := &cs[i].Loss
		countMisleads := l.NoneKnown() || l.Revisions.OK && k.LeftBehind
		if countMisleads {
			l.Proven, l.Doubt, l.Revisions, l.Objects = false, uncounted.Doubt, uncounted.Revisions, uncounted.Objects
		}
		if c.Chosen && !c.stored() {
			cs[i].Why = i18n.New("candidate.one-history", c.ID)
		}
	}
}
