package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// candidates lists all sources, starting with the one that preserves the most data: the serving
// quorum, the unmodified disks, the survivors, stored sources, and finally damaged dbs. At most one
// is chosen.
func (v view) candidates() []Candidate {
	var out, overtaken []Candidate
	newer := v.backupsNewerThanSurvivor()
	if v.quorumServing {
		out = []Candidate{v.quorumCandidate()}
	} else {
		out, overtaken = v.splitSurvivors(newer)
	}
	if c, ok := v.disksCandidate(); ok {
		out = slices.Insert(out, 0, c)
	}
	out = slices.Concat(out, v.mergeOvertaken(overtaken, v.storedCandidates(), newer), v.remains(newer))
	v.doubtIfCopyIsNewer(out)
	v.doubtForked(out)
	v.doubtShippedFork(out)
	doubtBehindLogs(out)
	v.decide(out, newer)
	return out
}

// decide chooses the first eligible candidate, unless a snapshot that may be newer is still unread.
// A stored source with more recent data, or an intact db with more writes, can then replace it.
func (v view) decide(cs []Candidate, newer map[string]bool) {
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
	v.explainOvertaken(cs, newer)
	v.preferDB(cs)
}

// eligible reports whether a candidate can be recommended by its rank alone. Ineligible candidates
// already have their Why set.
func (c Candidate) eligible() bool { return c.Integrity != Unusable && c.Kind != FromPages }

// deferChoice leaves all candidates unchosen and explains that a snapshot must be read first.
func deferChoice(cs []Candidate, unread backup) {
	id := snapshotID(unread.host, unread.Path)
	for i := range cs {
		c := &cs[i]
		switch {
		case !c.eligible():
			continue
		case unread.inPieces():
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

// waitsFor returns the ID of the snapshot that needs more time to be read before anything is recommended.
func (d Diagnosis) waitsFor() (id string, ok bool) {
	c, waits := d.Waiting()
	return c.Awaits.ID, waits && !c.Awaits.Packed
}

// Waiting returns the candidate that would be recommended if no newer snapshot were unread. Its Why
// tells the operator what to do.
func (d Diagnosis) Waiting() (Candidate, bool) {
	return firstCandidate(d.Candidates, func(c Candidate) bool { return c.Awaits.ID != "" })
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

// conflictsIn returns the findings that bear on the choice of data.
func conflictsIn(fs []Finding) Conflicts {
	k := Conflicts{Rewound: has(fs, HistoryRewound), LeftBehind: has(fs, DataLeftBehind), Diverged: has(fs, Diverged),
		CorruptAlarm: has(fs, CorruptAlarm), RestoredAlone: has(fs, RestoredAlone)}
	for _, f := range fs {
		if f.Code == SameIDOtherHistory {
			k.Forked = f.Subject
		}
	}
	return k
}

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

// selectSource returns the sources that the data could be recovered from, best first, each with its
// loss. At most one is chosen. Conflicts do not change that choice: they add sources, and cancel the
// proof that nothing is lost.
func (v view) selectSource(k Conflicts) []Candidate {
	cs := v.candidates()
	v.doubtMismatchedWAL(cs)
	if _, two := v.twoHistories(); two || k.DataMayDiffer() || v.dbsDisagree() {
		markAllUnproven(cs)
	}
	v.markReplacementLoss(cs)
	v.markForkLossUnknown(cs, k)
	if k.rivalHistory() {
		doubtRivalHistories(cs, k)
	}
	if v.conflicting(k) {
		cs = v.offerMembers(cs)
	}
	v.countSeparateWrites(cs)
	for i, c := range cs {
		if c.Kind == FromSnapshot { // a survivor's WAL has newer writes than the db that was inspected
			objects := v.files[c.ID].Hazards.Value
			cs[i].dateByData(objects.Renewed)
			cs[i].Loss.Running = v.podsMissingFrom(objects)
		}
	}
	v.markForked(cs, k)
	return cs
}

// firstCandidate returns the first candidate that matches.
func firstCandidate(cs []Candidate, match func(Candidate) bool) (Candidate, bool) {
	if i := slices.IndexFunc(cs, match); i >= 0 {
		return cs[i], true
	}
	return Candidate{}, false
}

func isChosen(c Candidate) bool { return c.Chosen }
