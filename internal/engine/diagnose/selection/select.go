// Package selection chooses the copy of etcd's data to recover from, and states what is lost with it.
// Select is the entry point. It depends on no rule: their findings reach it only as Conflicts.
//
// docs/design/source-selection.md has a table for each decision, with the function for each row.
package selection

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Select returns the sources that the data could be recovered from, best first, each with its
// loss. At most one is chosen. Conflicts do not change that choice: they add sources, and cancel the
// proof that nothing is lost.
func Select(v view.Cluster, conflicts Conflicts) []Candidate {
	candidates := rank(v)
	doubtMismatchedWAL(v, candidates)
	if _, two := history.TwoHistories(v); two || conflicts.DataMayDiffer() || history.DbsDisagree(v) {
		markAllUnproven(candidates)
	}
	markReplacementLoss(v, candidates)
	markForkLossUnknown(v, candidates, conflicts)
	if conflicts.hasRivalHistory() {
		doubtRivalHistories(candidates, conflicts)
	}
	if Conflicting(v, conflicts) {
		candidates = offerMembers(v, candidates)
	}
	countSeparateWrites(v, candidates)
	for i, c := range candidates {
		if c.Kind == FromSnapshot { // a survivor's WAL has newer writes than the db that was inspected
			objects := v.SnapshotFiles[c.ID].Hazards.Value
			if !v.OriginOf(c.Host, c.Path).Replayed {
				candidates[i].dateByData(objects.Renewed)
			}
			candidates[i].Loss.UnknownPods = PodsMissingFrom(v, objects)
		}
	}
	markForked(v, candidates, conflicts)
	markBumpedLossUnknown(candidates)
	return candidates
}

// rank lists all sources, starting with the one that preserves the most data: the serving
// quorum, the unmodified disks, the survivors, stored sources, and finally damaged dbs. At most one
// is chosen.
func rank(v view.Cluster) []Candidate {
	var out, overtaken []Candidate
	newer := backupsNewerThanSurvivor(v)
	if v.QuorumServing {
		out = []Candidate{quorumCandidate(v)}
	} else {
		out, overtaken = splitSurvivors(v, newer)
	}
	if c, ok := disksCandidate(v); ok {
		out = slices.Insert(out, 0, c)
	}
	out = slices.Concat(out, mergeOvertaken(v, overtaken, StoredCandidates(v), newer), remains(v, newer))
	doubtIfCopyIsNewer(v, out)
	doubtForked(v, out)
	doubtShippedFork(v, out)
	doubtBehindLogs(out)
	decide(v, out, newer)
	return out
}

// decide chooses the first eligible candidate, unless a snapshot that may be newer is still unread.
// A stored source with more recent data, or an intact db with more writes, can then replace it.
func decide(v view.Cluster, candidates []Candidate, newer map[string]bool) {
	first := slices.IndexFunc(candidates, Candidate.eligible)
	if first < 0 {
		return
	}
	if newest, unread := unreadNewerSnapshot(v, candidates[first]); unread {
		deferChoice(candidates, newest)
		return
	}
	choose(candidates, first)
	preferRecentData(v, candidates)
	explainOvertaken(v, candidates, newer)
	preferDB(v, candidates)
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
			c.Why = i18n.New("candidate.newer-in-pieces", id, c.ID)
		case unread.Packed != "":
			c.Why = i18n.New("candidate.newer-packed", id, c.ID, unread.Packed)
		case c.ID == id:
			c.Why = i18n.New("candidate.newest-unread", id)
		default:
			c.Why = i18n.New("candidate.newer-unread", id, c.ID)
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
			c.Why = i18n.New("candidate.chosen." + string(c.Kind))
			if c.isShippedLog() {
				c.Why = i18n.New("candidate.chosen.log")
			}
			if c.Kind == FromDisks && !c.Loss.Proven {
				c.Why = i18n.New("candidate.chosen.disks-unproven")
			}
		case !c.eligible():
		case c.Kind == FromSurvivor && candidates[chosen].Kind == FromSurvivor:
			b := candidates[chosen]
			if c.LastTerm == b.LastTerm && c.LastIndex == b.LastIndex {
				c.Why = i18n.New("candidate.level", c.LastTerm, c.LastIndex)
				continue
			}
			if b.position().Less(c.position()) { // see preferUnreverted
				c.Why, candidates[chosen].Why = i18n.New("candidate.reverted-log"), i18n.New("candidate.chosen.unreverted")
				continue
			}
			c.Why = i18n.New("candidate.behind", c.LastTerm, c.LastIndex, b.LastTerm, b.LastIndex)
		case c.Stored() && candidates[chosen].Stored():
			c.Why = i18n.New("candidate.older", candidates[chosen].Location())
		case c.Stored() && c.Revision.Value > candidates[chosen].Revision.Value:
			c.Why = i18n.New("candidate.has-more", candidates[chosen].ID, c.ID)
		default:
			c.Why = i18n.New("candidate.loses-more", candidates[chosen].ID)
		}
	}
}
