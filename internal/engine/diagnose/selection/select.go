// Package selection chooses the copy of etcd's data to recover from, and states what is lost with it.
// Select is the entry point. It depends on no rule: their findings reach it only as Conflicts.
//
// It lists the sources (sources.go), relates them to each other (relation.go), chooses one (this file), and
// applies the table of doubts to each (doubts.go, loss.go). See docs/design/source-selection.md.
package selection

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Select returns the sources that the data could be recovered from, best first, each with its
// loss. At most one is chosen. Conflicts do not change that choice: they add sources, and cancel the
// proof that nothing is lost.
func Select(v view.Cluster, conflicts Conflicts) []Candidate {
	return selectWith(v, conflicts, doubts())
}

func selectWith(v view.Cluster, conflicts Conflicts, table []doubt) []Candidate {
	s := newSources(v)
	candidates := s.rank()
	s.decide(candidates, table)
	if Conflicting(v, conflicts) {
		candidates = offerMembers(v, candidates)
	}
	e := newEvidence(s, conflicts, candidates, table)
	for i := range candidates {
		c := &candidates[i]
		if c.Kind == FromSnapshot && !v.OriginOf(c.Host, c.Path).Replayed {
			c.dateByData(v.SnapshotFiles[c.ID].Hazards.Value.Renewed)
		}
		c.Loss = e.loss(*c)
		switch {
		case !c.Chosen || c.Stored():
		case conflicts.hasRivalHistory():
			c.Why = oneOfTwoHistories(c.ID)
		case c.Kind == FromDisks && !c.Loss.Proven:
			c.Why = i18n.New("candidate.chosen.disks-unproven",
				"chosen: enough members have intact disks to form a quorum, but data loss cannot be ruled out")
		}
	}
	return candidates
}

// rank lists all sources, starting with the one that preserves the most data: the serving
// quorum, the unmodified disks, the survivors, stored sources, and finally damaged dbs.
func (s *sources) rank() []Candidate {
	if s.v.QuorumServing {
		return slices.Concat([]Candidate{quorumCandidate(s.v)}, s.stored)
	}
	current, overtaken := s.splitSurvivors()
	if c, ok := disksCandidate(s.v); ok {
		current = slices.Insert(current, 0, c)
	}
	return slices.Concat(current, mergeOvertaken(s.v, overtaken, s.stored, s.newer), s.remains())
}

// decide chooses the first eligible candidate, unless a snapshot that may be newer is still unread.
// A stored source with more recent data, or an intact db with more writes, can then replace it.
func (s *sources) decide(candidates []Candidate, table []doubt) {
	i := slices.IndexFunc(candidates, Candidate.eligible)
	if i < 0 {
		return
	}
	first := candidates[i]
	if newest, unread := unreadNewerSnapshot(s.v, first); unread && !newEvidence(s, Conflicts{}, candidates, table).loss(first).Proven {
		deferChoice(candidates, newest)
		return
	}
	choose(candidates, i)
	s.chooseRecentData(candidates)
	if c := &candidates[slices.IndexFunc(candidates, isChosen)]; s.replacesStaleSurvivor(*c) {
		c.Why = i18n.New("candidate.chosen.further",
			"chosen: it is newer than %s, whose data ends at entry %d", s.survivors[0].Member, s.survivors[0].LastIndex)
	}
	s.chooseDBAhead(candidates)
}

// deferChoice leaves all candidates unchosen and explains that a snapshot must be read first.
func deferChoice(candidates []Candidate, unread view.Snapshot) {
	id := view.SnapshotID(unread.Host, unread.Path)
	for i := range candidates {
		c := &candidates[i]
		switch {
		case !c.eligible():
			continue
		case unread.InPieces():
			c.Why = i18n.New("candidate.newer-in-pieces",
				"not recommended: %s is newer, but is split into parts. Concatenate them first, or select this one with --source %s", id, c.ID)
		case unread.Packed != "":
			c.Why = i18n.New("candidate.newer-packed",
				"not recommended: %[1]s is newer, but is an archive (%[3]s). Extract it first, or select this one with --source %[2]s",
				id, c.ID, unread.Packed)
		case c.ID == id:
			c.Why = i18n.New("candidate.newest-unread",
				"not recommended yet: reading it timed out. Diagnose again with a larger --budget, or use --source %s, which reads it completely before anything changes", id)
		default:
			c.Why = i18n.New("candidate.newer-unread",
				"not recommended: %s is newer, but reading it timed out. Diagnose again with a larger --budget, or select this one with --source %s", id, c.ID)
		}
		c.Awaits = UnreadSnapshot{id, unread.Packed != ""}
	}
}

// choose marks one candidate as chosen, and explains for each of the others why it was not.
func choose(candidates []Candidate, chosen int) {
	for i := range candidates {
		c := &candidates[i]
		switch {
		case i == chosen:
			c.Chosen = true
			c.Why = whyChosen(c.Kind)
			if c.isShippedLog() {
				c.Why = i18n.New("candidate.chosen.log",
					"chosen: the newest backup plus the log shipped after it; both are fetched, replayed and checked before anything changes")
			}
		case !c.eligible():
		case c.Kind == FromSurvivor && candidates[chosen].Kind == FromSurvivor:
			b := candidates[chosen]
			if c.LastTerm == b.LastTerm && c.LastIndex == b.LastIndex {
				c.Why = i18n.New("candidate.level",
					"not chosen: its WAL ends at the same entry as the chosen one (term %d, index %d)", c.LastTerm, c.LastIndex)
				continue
			}
			if b.position().Less(c.position()) { // see preferUnreverted
				c.Why, candidates[chosen].Why = i18n.New("candidate.reverted-log",
					"not chosen: its WAL is ahead by raft's rule, but lacks committed writes"), i18n.New("candidate.chosen.unreverted",
					"chosen: it has committed writes that other members lack")
				continue
			}
			c.Why = i18n.New("candidate.behind",
				"not chosen: its WAL ends at term %d, index %d, behind the chosen one (term %d, index %d)",
				c.LastTerm, c.LastIndex, b.LastTerm, b.LastIndex)
		case c.Stored() && candidates[chosen].Stored():
			c.Why = olderThan(candidates[chosen].Location())
		case c.Stored() && c.Revision.Value > candidates[chosen].Revision.Value:
			c.Why = i18n.New("candidate.has-more",
				"not chosen, although it is newer than %s. To keep this history instead, use --source %s", candidates[chosen].ID, c.ID)
		default:
			c.Why = LosesMore(candidates[chosen].ID)
		}
	}
}
