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
func Select(v view.Cluster, k Conflicts) []Candidate {
	cs := rank(v)
	doubtMismatchedWAL(v, cs)
	if _, two := history.TwoHistories(v); two || k.DataMayDiffer() || history.DbsDisagree(v) {
		markAllUnproven(cs)
	}
	markReplacementLoss(v, cs)
	markForkLossUnknown(v, cs, k)
	if k.rivalHistory() {
		doubtRivalHistories(cs, k)
	}
	if Conflicting(v, k) {
		cs = offerMembers(v, cs)
	}
	countSeparateWrites(v, cs)
	for i, c := range cs {
		if c.Kind == FromSnapshot { // a survivor's WAL has newer writes than the db that was inspected
			objects := v.SnapshotFiles[c.ID].Hazards.Value
			cs[i].dateByData(objects.Renewed)
			cs[i].Loss.Running = PodsMissingFrom(v, objects)
		}
	}
	markForked(v, cs, k)
	return cs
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
func decide(v view.Cluster, cs []Candidate, newer map[string]bool) {
	first := slices.IndexFunc(cs, Candidate.eligible)
	if first < 0 {
		return
	}
	if newest, unread := unreadNewerSnapshot(v, cs[first]); unread {
		deferChoice(cs, newest)
		return
	}
	choose(cs, first)
	preferRecentData(v, cs)
	explainOvertaken(v, cs, newer)
	preferDB(v, cs)
}

// deferChoice leaves all candidates unchosen and explains that a snapshot must be read first.
func deferChoice(cs []Candidate, unread view.Snapshot) {
	id := view.SnapshotID(unread.Host, unread.Path)
	for i := range cs {
		c := &cs[i]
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
func choose(cs []Candidate, chosen int) {
	for i := range cs {
		c := &cs[i]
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
		case c.Kind == FromSurvivor && cs[chosen].Kind == FromSurvivor:
			b := cs[chosen]
			if c.LastTerm == b.LastTerm && c.LastIndex == b.LastIndex {
				c.Why = i18n.New("candidate.level", c.LastTerm, c.LastIndex)
				continue
			}
			if b.position().Less(c.position()) { // see preferUnreverted
				c.Why, cs[chosen].Why = i18n.New("candidate.reverted-log"), i18n.New("candidate.chosen.unreverted")
				continue
			}
			c.Why = i18n.New("candidate.behind", c.LastTerm, c.LastIndex, b.LastTerm, b.LastIndex)
		case c.Stored() && cs[chosen].Stored():
			c.Why = i18n.New("candidate.older", cs[chosen].Location())
		case c.Stored() && c.Revision.Value > cs[chosen].Revision.Value:
			c.Why = i18n.New("candidate.has-more", cs[chosen].ID, c.ID)
		default:
			c.Why = i18n.New("candidate.loses-more", cs[chosen].ID)
		}
	}
}
