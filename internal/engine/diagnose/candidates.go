package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// candidates lists all sources, starting with the one that preserves the most data: the serving
// quorum, the unmodified disks, the survivors, stored sources, and finally damaged dbs. At most one
// is chosen.
func (v view) candidates() []Candidate {
	highest := v.highestRevision()
	var out []Candidate
	if v.quorumServing {
		out = append(out, v.quorumCandidate())
	}
	if c, ok := v.disksCandidate(); ok {
		out = append(out, c)
	}
	var behind []Candidate
	if !v.quorumServing {
		for _, c := range v.survivors() {
			if v.overtaken(c) {
				c.Loss.Proven = false
				behind = append(behind, c)
			} else {
				out = append(out, c)
			}
		}
	}
	out = slices.Concat(out, v.mergeOvertaken(behind, v.storedCandidates(highest)), v.remains())
	v.doubtIfCopyIsNewer(out)
	v.doubtForked(out)
	v.doubtShippedFork(out)
	doubtBehindLogs(out)
	v.decide(out)
	return out
}

// decide chooses the first eligible candidate, unless a snapshot that may be newer is still unread.
// A stored source with more recent data, or an intact db with more writes, can then replace it.
func (v view) decide(cs []Candidate) {
	first := slices.IndexFunc(cs, Candidate.eligible)
	if first < 0 {
		return
	}
	if newest, unread := v.unreadNewerSnapshot(cs[first]); unread {
		deferChoice(cs, newest)
		return
	}
	choose(cs, first)
	v.preferRecentData(cs)
	v.explainOvertaken(cs)
	v.preferDB(cs)
}

// eligible reports whether a candidate can be recommended by its rank alone. Ineligible candidates
// already have their Why set.
func (c Candidate) eligible() bool { return c.Integrity != Unusable && c.Kind != FromPages }

// deferChoice leaves all candidates unchosen and explains that a snapshot must be read first.
func deferChoice(cs []Candidate, unread backup) {
	for i := range cs {
		switch c := &cs[i]; {
		case !c.eligible():
		case unread.inPieces():
			c.Why = i18n.New("candidate.newer-in-pieces", snapshotID(unread.host, unread.Path), c.ID)
		case unread.Packed != "":
			c.Why = i18n.New("candidate.newer-packed", snapshotID(unread.host, unread.Path), c.ID, unread.Packed)
		case c.ID == snapshotID(unread.host, unread.Path):
			c.Why = i18n.New("candidate.newest-unread", c.ID)
		default:
			c.Why = i18n.New("candidate.newer-unread", snapshotID(unread.host, unread.Path), c.ID)
		}
	}
}

// waitsFor returns the ID of the snapshot that must be read before anything is recommended.
func (d Diagnosis) waitsFor() (id string, ok bool) {
	for _, c := range d.Candidates {
		if k := c.Why.Key; k == "candidate.newest-unread" || k == "candidate.newer-unread" {
			return c.Why.Args[0], true
		}
	}
	return "", false
}

// Waiting returns the candidate that would be recommended if no newer snapshot were unread. Its Why
// tells the operator what to do.
func (d Diagnosis) Waiting() (Candidate, bool) {
	i := slices.IndexFunc(d.Candidates, Candidate.eligible)
	if i < 0 || !slices.Contains([]string{"candidate.newest-unread", "candidate.newer-unread", "candidate.newer-packed", "candidate.newer-in-pieces"}, d.Candidates[i].Why.Key) {
		return Candidate{}, false
	}
	return d.Candidates[i], true
}

// choose marks one candidate as chosen, and explains for each of the others why it was not.
func choose(cs []Candidate, chosen int) {
	for i := range cs {
		c := &cs[i]
		switch {
		case i == chosen:
			c.Chosen = true
			c.Why = i18n.New("candidate.chosen." + string(c.Kind))
			if c.Kind == FromVault && c.LastIndex > 0 {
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
			if b.position().less(c.position()) { // see preferUnreverted
				c.Why, cs[chosen].Why = i18n.New("candidate.reverted-log"), i18n.New("candidate.chosen.unreverted")
				continue
			}
			c.Why = i18n.New("candidate.behind", c.LastTerm, c.LastIndex, b.LastTerm, b.LastIndex)
		case c.stored() && cs[chosen].stored():
			c.Why = i18n.New("candidate.older", cs[chosen].location())
		case c.stored() && c.Revision.Value > cs[chosen].Revision.Value:
			c.Why = i18n.New("candidate.has-more", cs[chosen].ID, c.ID)
		default:
			c.Why = i18n.New("candidate.loses-more", cs[chosen].ID)
		}
	}
}

// dataMayDiffer reports whether members of one cluster hold, or may hold, different data. No copy
// is then known to be correct, even if a quorum is serving.
func dataMayDiffer(fs []Finding) bool { return has(fs, Diverged, CorruptAlarm, SameIDOtherHistory) }

// markAllUnproven marks every candidate's loss as unproven, because each may lack data that another
// copy holds.
func markAllUnproven(cs []Candidate) {
	for i := range cs {
		if l := &cs[i].Loss; l.Proven {
			doubt := i18n.New("candidate.split")
			l.Proven, l.Doubt = false, &doubt
		}
	}
}

// stored reports whether a candidate is a saved copy, rather than a member's current data.
func (c Candidate) stored() bool {
	return c.Kind == FromSnapshot || c.Kind == FromVault || c.Kind == FromCopy
}

// location returns the vault ID or the path of a stored candidate.
func (c Candidate) location() string {
	if c.Kind == FromVault {
		return c.ID
	}
	return c.Path
}
