package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/say"
)

// A higher revision is not always the newer data: whoever restores an older backup counts
// on from there, and leaves backups of a life that was given up. The time of a file does not
// tell which is which, since copying changes it. The time in the data does, and the vault's.

// clockLeeway is by how much a time has to be later than another machine's to count.
const clockLeeway = time.Minute

// later tells that two times are known, and the first is after the second.
func later(a, b time.Time) bool { return !b.IsZero() && a.After(b.Add(clockLeeway)) }

// overtaken tells a survivor that has less than what was put away of its own history.
func (v view) overtaken(c Candidate) bool { return v.behindShipped(c) || v.passedBy(c) }

func (v view) anyOvertaken() bool { return slices.ContainsFunc(v.survivors(), v.overtaken) }

// passedBy tells a survivor that was down while the others went on and were backed up.
func (v view) passedBy(c Candidate) bool {
	if c.Integrity == Unusable || !c.Revision.OK {
		return false
	}
	m, own := v.named(c.Member), cluster.Hazards{}
	// A db that came by a restore has the time of its backup, until Kubernetes runs again.
	if c.DB == c.Member && m.facts.Disk.Value.Log.Value.Restored == 0 {
		own = m.facts.Hazards.Value
	}
	for _, b := range v.backups() {
		h := b.Hazards.Value
		if v.soundBackup(b) && b.DB.Value.Revision > c.Revision.Value &&
			(v.ofItsLife(b, m) && b.DB.Value.ConsistentIndex > c.LastIndex || h.System == own.System && later(h.Renewed, own.Renewed)) {
			return true
		}
	}
	return slices.ContainsFunc(v.ownBackups(), func(b cluster.BackupFacts) bool {
		return v.dated(b) && b.LastIndex == 0 && !b.Failed && len(b.Here) > 0 && b.Revision > c.Revision.Value &&
			(b.Created.After(c.At) || later(b.Created, own.Renewed))
	})
}

// dated tells a backup whose data is as old as it is.
func (v view) dated(b cluster.BackupFacts) bool {
	return !b.Salvaged && !b.Untrusted && !b.Superseded && !later(b.Created, v.facts.At)
}

// explainPassed says why something stored was chosen although a member has data. What that
// member has is no measure of the loss.
func (v view) explainPassed(cs []Candidate) {
	chosen := slices.IndexFunc(cs, func(c Candidate) bool { return c.Chosen && c.stored() && c.LastIndex == 0 })
	left := slices.IndexFunc(cs, func(c Candidate) bool { return c.Kind == FromSurvivor && v.passedBy(c) && !v.behindShipped(c) })
	if chosen < 0 || left < 0 {
		return
	}
	c := &cs[chosen]
	c.Why = say.New("candidate.chosen.further", cs[left].Member, cs[left].Revision.Value)
	if c.Loss.NoneKnown() {
		c.Loss.Revisions = cluster.Unknown[int64]("no member that went on is left")
	}
	c.Loss.Objects, c.Loss.Sample = cluster.Unknown[int64]("no copy of the lost data is left to compare with"), nil
}

// weighTimes looks for what is younger than the chosen backup and has less. Where the data
// itself or the vault says so, the youngest is chosen; where only a file's time does, it is named.
func (v view) weighTimes(cs []Candidate) {
	high := slices.IndexFunc(cs, func(c Candidate) bool { return c.Chosen && (c.Kind == FromSnapshot || c.Kind == FromVault) })
	if high < 0 {
		return
	}
	times := v.timesOf(cs)
	young, named := high, -1
	for i, c := range cs {
		if !c.stored() || c.Integrity == Unusable || c.Revision.Value >= cs[high].Revision.Value {
			continue
		}
		switch t := times[i]; {
		case t.after(times[high]) && (young == high || t.after(times[young])):
			young = i
		case named < 0 && c.Kind == FromSnapshot && cs[high].Kind == FromSnapshot && !t.comparable(times[high]) && c.At.After(cs[high].At.Add(time.Hour)):
			named = i
		}
	}
	var doubt say.Text
	switch {
	case young != high:
		doubt = say.New("candidate.earlier-and-more", cs[high].ID)
		cs[high].Chosen, cs[high].Why = false, doubt
		cs[young].Chosen, cs[young].Why = true, say.New("candidate.chosen.later")
	case named >= 0:
		doubt = say.New("candidate.later-and-less", cs[named].ID)
		cs[named].Why = doubt
	default:
		return
	}
	l := &cs[young].Loss
	l.Doubt, l.Revisions, l.Objects, l.Sample = &doubt, cluster.Unknown[int64]("there may be two histories"), cluster.Unknown[int64]("there may be two histories"), nil
}

// age is what tells how old a stored candidate is; each may be unknown.
type age struct {
	// system is the cluster, renewed the time in its data.
	system  string
	renewed time.Time
	// backedUp is when it was taken for the vault, latest a time that it is not younger than.
	backedUp, latest time.Time
}

func (a age) comparable(b age) bool {
	return a.system == b.system && !a.renewed.IsZero() && !b.renewed.IsZero()
}

func (a age) after(b age) bool {
	if a.comparable(b) {
		return later(a.renewed, b.renewed)
	}
	return later(a.backedUp, b.latest)
}

// timesOf gives the age of each candidate. A file that was fetched has that of its backup.
func (v view) timesOf(cs []Candidate) []age {
	taken := map[string]time.Time{}
	for _, b := range v.facts.Backups.Value {
		if v.dated(b) && b.SHA256 != "" && b.Created.After(taken[b.SHA256]) {
			taken[b.SHA256] = b.Created
		}
	}
	out := make([]age, len(cs))
	for i, c := range cs {
		h := v.files[c.ID].Hazards.Value
		out[i] = age{system: h.System, renewed: h.Renewed, backedUp: taken[c.SHA256], latest: c.At}
	}
	return out
}
