package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// A higher revision is not always the newer data: whoever restores an older backup counts
// on from there, and leaves backups of a life that was given up. The time of a file does not
// tell which is which, since copying changes it. The time in the data does, and the vault's.

// clockLeeway is by how much a time has to be later than another machine's to count.
const clockLeeway = time.Minute

// later tells that two times are known, and the first is after the second.
func later(a, b time.Time) bool { return !b.IsZero() && a.After(b.Add(clockLeeway)) }

// overtaken tells a survivor that has less than what was put away of its own history.
func (v view) overtaken(c Candidate) bool {
	return v.behindShipped(c) || len(v.passers) > 0 && c.Integrity != Unusable
}

func (v view) anyOvertaken() bool { return slices.ContainsFunc(v.survivors(), v.overtaken) }

// findPassers gives the IDs of snapshots and backups that were made while the best survivor was
// down, and the others went on. A file that was fetched goes with what it was fetched of.
func (v view) findPassers() map[string]bool {
	if v.alive || len(v.sound()) >= v.quorum {
		return nil
	}
	all := v.survivors()
	if len(all) == 0 || all[0].Integrity == Unusable || !all[0].Revision.OK {
		return nil
	}
	c, out, fetched := all[0], map[string]bool{}, map[string]bool{}
	end := false
	for _, b := range v.ownBackups() {
		if v.backupPassed(b, c) {
			out[vaultID(b)], fetched[b.SHA256], end = true, b.SHA256 != "", end || b.LastIndex > 0
		}
	}
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			b := backup{h.Name, s}
			_, replayed := cluster.ReplayedAt(b.Path)
			if v.soundBackup(b) && b.DB.Value.Revision > c.Revision.Value && (fetched[b.SHA256] || end && replayed || v.snapshotPassed(b, c)) {
				out[snapshotID(b.host, b.Path)] = true
			}
		}
	}
	return out
}

// makeshift tells a survivor whose log has no db of a whole member under it: nothing tells
// when it ended, and it is no better than a backup with more that may be of its life.
func (v view) makeshift(c Candidate) bool {
	if c.Base == nil {
		return v.logless(v.named(c.DB))
	}
	_, replayed := cluster.ReplayedAt(c.Base.Path)
	return !replayed
}

// lastLived is the time of a survivor's data. A db that came by a restore has that of its
// backup until Kubernetes runs again, so that one has none.
func (v view) lastLived(c Candidate) age {
	if v.named(c.Member).facts.Disk.Value.Log.Value.Restored > 0 {
		return age{}
	}
	return v.ageOf(c)
}

func (v view) snapshotPassed(b backup, c Candidate) bool {
	m, db := v.named(c.Member), b.DB.Value
	its := age{b.Hazards.Value.System, b.Hazards.Value.Renewed}
	switch own := v.ageOf(c); {
	case own.after(its), own.foreign(its):
		return false // of an earlier life, or of another cluster on these machines
	case v.logless(v.named(c.DB)):
		return true // nothing proves that its log and that db belong together
	case !lists(db, m), db.Term > 0 && db.Term < c.LastTerm:
		return false // of a rebuild that was rolled back, or of a future that was given up
	}
	return v.makeshift(c) || v.ofItsLife(b, m) && db.ConsistentIndex > c.LastIndex || its.after(v.lastLived(c))
}

func (v view) backupPassed(b cluster.BackupFacts, c Candidate) bool {
	if !v.dated(b) || b.Failed || len(b.Here) == 0 || b.Revision <= c.Revision.Value || b.LastIndex > 0 && b.LastIndex <= c.LastIndex {
		return false
	}
	return v.makeshift(c) && !later(v.ageOf(c).renewed, b.Created) || b.Created.After(c.At) || later(b.Created, v.lastLived(c).renewed)
}

// lists tells whether a db has a member in its list, by the ID on that member's disk.
func lists(db cluster.DB, m memberView) bool {
	return slices.ContainsFunc(db.Members, func(e cluster.MemberEntry) bool { return e.ID == m.facts.Disk.Value.MemberID.Value })
}

// dated tells a backup whose data is as old as it is.
func (v view) dated(b cluster.BackupFacts) bool {
	return !b.Salvaged && !b.Untrusted && !b.Superseded && !later(b.Created, v.facts.At)
}

// around puts what is stored before and behind the survivors that were overtaken: of what has
// not passed them nothing says that it is newer.
func (v view) around(behind, kept []Candidate) []Candidate {
	if len(v.passers) == 0 || slices.ContainsFunc(behind, v.behindShipped) {
		return slices.Concat(kept, behind)
	}
	var before, after []Candidate
	for _, c := range kept {
		if v.passers[c.ID] {
			before = append(before, c)
		} else {
			after = append(after, c)
		}
	}
	return slices.Concat(before, behind, after)
}

// explainPassed says why something stored was chosen although a member has data. What that
// member has is no measure of the loss.
func (v view) explainPassed(cs []Candidate) {
	chosen := slices.IndexFunc(cs, func(c Candidate) bool { return c.Chosen && v.passers[c.ID] })
	left := slices.IndexFunc(cs, func(c Candidate) bool { return c.Kind == FromSurvivor && c.Integrity != Unusable })
	if chosen < 0 || left < 0 || v.behindShipped(cs[left]) {
		return
	}
	c := &cs[chosen]
	c.Why = i18n.New("candidate.chosen.further", cs[left].Member, cs[left].Revision.Value)
	if c.Loss.NoneKnown() {
		c.Loss.Revisions = cluster.Unknown[int64]("no member that went on is left")
	}
	c.Loss.Objects, c.Loss.Sample = cluster.Unknown[int64]("no copy of the lost data is left to compare with"), nil
}

// weighTimes looks for what is younger than the chosen backup and has less. Where the data of
// both says so, the youngest is chosen; where only a file's time or the vault's does, it is named.
func (v view) weighTimes(cs []Candidate) {
	high := slices.IndexFunc(cs, func(c Candidate) bool { return c.Chosen && (c.Kind == FromSnapshot || c.Kind == FromVault) })
	if high < 0 {
		return
	}
	var lower []*Candidate
	for i, c := range cs {
		if (c.Kind == FromSnapshot || c.Kind == FromVault) && c.Integrity != Unusable && c.Revision.Value < cs[high].Revision.Value {
			lower = append(lower, &cs[i])
		}
	}
	var doubt i18n.Text
	young := v.youngest(&cs[high], lower)
	if young != &cs[high] {
		for _, c := range lower {
			c.Why = i18n.New("candidate.older", young.place())
		}
		doubt = i18n.New("candidate.earlier-and-more", cs[high].ID)
		cs[high].Chosen, cs[high].Why = false, doubt
		young.Chosen, young.Why = true, i18n.New("candidate.chosen.later")
	}
	if c := v.perhapsYounger(*young, lower); c != nil {
		if doubt = i18n.New("candidate.later-and-less", c.ID); c.Revision.Value >= young.Revision.Value {
			doubt = i18n.New("candidate.later-undated", c.ID)
		}
		c.Why = doubt
	}
	if doubt.Key != "" {
		unknown := cluster.Unknown[int64]("there may be two histories")
		l := &young.Loss
		l.Doubt, l.Revisions, l.Objects, l.Sample = &doubt, unknown, unknown, nil
	}
}

// youngest finds what was written last, by its leases. Where that is not the highest, a
// backup of the vault that was made after it and has more goes on from it.
func (v view) youngest(high *Candidate, lower []*Candidate) *Candidate {
	young := high
	for _, c := range lower {
		if v.ageOf(*c).after(v.ageOf(*young)) {
			young = c
		}
	}
	if young == high {
		return high
	}
	since := map[string]bool{}
	for _, b := range v.facts.Backups.Value {
		since[vaultID(b)] = v.dated(b) && later(b.Created, v.ageOf(*young).renewed) && b.Revision > young.Revision.Value
	}
	if i := slices.IndexFunc(lower, func(c *Candidate) bool { return since[c.ID] }); i >= 0 {
		return lower[i]
	}
	return young
}

// perhapsYounger finds what only the time of its file, or the vault's, calls later; may be nil.
func (v view) perhapsYounger(young Candidate, lower []*Candidate) *Candidate {
	ended := v.superseded()
	for _, c := range lower {
		if !v.ageOf(*c).comparable(v.ageOf(young)) && c.At.After(young.At.Add(time.Hour)) && !ended[c.ID] {
			return c
		}
	}
	return nil
}

// age is the time in some data, and whose it is; both may be unknown.
type age struct {
	system  string
	renewed time.Time
}

func (v view) ageOf(c Candidate) age {
	h := v.hazardsOf(c).Value
	return age{h.System, h.Renewed}
}

func (a age) comparable(b age) bool {
	return a.system == b.system && !a.renewed.IsZero() && !b.renewed.IsZero()
}

func (a age) after(b age) bool { return a.comparable(b) && later(a.renewed, b.renewed) }

func (a age) foreign(b age) bool { return a.system != b.system && a.system != "" && b.system != "" }

// caps gives the time of a file, but no more than a while after the time in its data:
// a copy, and a start of etcd, make a file younger.
func (a age) caps(file time.Time, while time.Duration) time.Time {
	if most := a.renewed.Add(while); !a.renewed.IsZero() && file.After(most) {
		return most
	}
	return file
}
