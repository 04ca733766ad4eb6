package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// candidates lists everything that the data could come from, in the order of
// the data-preservation ladder: the living quorum, the disks as they are, the
// most advanced survivor, snapshots. Exactly one is chosen, if any is usable.
func (v view) candidates() []Candidate {
	highest := v.highest()
	var out []Candidate
	if v.alive {
		out = append(out, v.quorumCandidate())
	}
	if c, ok := v.disksCandidate(); ok {
		out = append(out, c)
	}
	var behind []Candidate
	if !v.alive {
		for _, c := range v.survivors() {
			if v.overtaken(c) {
				c.Loss.Proven = false
				behind = append(behind, c)
			} else {
				out = append(out, c)
			}
		}
	}
	out = slices.Concat(out, v.around(behind, v.kept(highest)), v.remains())
	v.doubtBehind(out)
	v.doubtForked(out)
	v.doubtShippedFork(out)
	doubtBehindLogs(out)
	v.decide(out)
	return out
}

// decide chooses the first that can be recommended, unless something newer is unread.
// What is younger, or an intact db with more, then takes its place.
func (v view) decide(cs []Candidate) {
	first := slices.IndexFunc(cs, Candidate.eligible)
	if first < 0 {
		return
	}
	if newest, unread := v.awaitedBefore(cs[first]); unread {
		wait(cs, newest)
		return
	}
	choose(cs, first)
	v.weighTimes(cs)
	v.explainPassed(cs)
	v.preferDB(cs)
}

// eligible tells what can be recommended by its place in the order. The others have
// their reason already.
func (c Candidate) eligible() bool { return c.Integrity != Unusable && c.Kind != FromPages }

// wait chooses nothing, since what would come first was not read to its end.
func wait(cs []Candidate, unread backup) {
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

// waitsFor names the snapshot that has to be read before anything is recommended.
func (d Diagnosis) waitsFor() (id string, ok bool) {
	for _, c := range d.Candidates {
		if k := c.Why.Key; k == "candidate.newest-unread" || k == "candidate.newer-unread" {
			return c.Why.Args[0], true
		}
	}
	return "", false
}

// Waiting gives the candidate that would be recommended if nothing newer were unread.
// Its reason says what to do.
func (d Diagnosis) Waiting() (Candidate, bool) {
	i := slices.IndexFunc(d.Candidates, Candidate.eligible)
	if i < 0 || !slices.Contains([]string{"candidate.newest-unread", "candidate.newer-unread", "candidate.newer-packed", "candidate.newer-in-pieces"}, d.Candidates[i].Why.Key) {
		return Candidate{}, false
	}
	return d.Candidates[i], true
}

// choose marks one candidate and gives the others their reason.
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
			c.Why = i18n.New("candidate.older", cs[chosen].place())
		case c.stored() && c.Revision.Value > cs[chosen].Revision.Value:
			c.Why = i18n.New("candidate.has-more", cs[chosen].ID, c.ID)
		default:
			c.Why = i18n.New("candidate.loses-more", cs[chosen].ID)
		}
	}
}

// split tells that members of one identity hold, or may hold, different data:
// then no copy is known to be the right one, whatever serves.
func split(fs []Finding) bool { return has(fs, Diverged, CorruptAlarm, SameIDOtherHistory) }

// doubtAll takes the proof from every candidate: what it lacks may be what
// another copy of the same data holds.
func doubtAll(cs []Candidate) {
	for i := range cs {
		if l := &cs[i].Loss; l.Proven {
			doubt := i18n.New("candidate.split")
			l.Proven, l.Doubt = false, &doubt
		}
	}
}

// stored tells a candidate that was put away before the failure.
func (c Candidate) stored() bool {
	return c.Kind == FromSnapshot || c.Kind == FromVault || c.Kind == FromCopy
}

// place is where a stored candidate lies.
func (c Candidate) place() string {
	if c.Kind == FromVault {
		return c.ID
	}
	return c.Path
}
