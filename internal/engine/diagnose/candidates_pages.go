package diagnose

import (
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// remains gives what nothing but a search through pages, or a db without its
// log, can still yield: where no survivor is usable, or where it goes further. Such a
// candidate proves nothing of what is missing: the operator names it, but see preferDB.
func (v view) remains() []Candidate {
	if v.alive {
		return nil
	}
	usable := v.usable()
	var out []Candidate
	for _, m := range v.members {
		wanted := len(usable) == 0 && len(v.sound()) < v.quorum && !(v.sameLineage(m) && v.overtaken(v.survivor(m, Loss{})))
		if len(usable) > 0 && v.logless(m) {
			wanted = m.facts.Disk.Value.DB.Value.Revision > usable[0].Revision.Value
		}
		if wanted && v.mayBeOurs(m) && hasDB(m) {
			c := pageRecoveryOf(m)
			if high := v.highest(); c.Revision.OK && high.Value > c.Revision.Value {
				c.Loss.Revisions = cluster.Unknown[int64]("%d revisions at least", high.Value-c.Revision.Value)
			}
			out = append(out, c)
		}
	}
	sort.SliceStable(out, func(i, j int) bool {
		a, b := out[i], out[j]
		if a.Scattered != b.Scattered {
			return b.Scattered
		}
		if a.position() != b.position() {
			return b.position().less(a.position())
		}
		return a.Revision.Value > b.Revision.Value
	})
	return out
}

// mayBeOurs tells that nothing speaks against a member's files being this
// cluster's: they show its identity, or none (the log, which has it, is gone)
// and no other members than the configured ones.
func (v view) mayBeOurs(m memberView) bool {
	d := m.facts.Disk
	if !d.OK || d.Value.State != cluster.DirData || v.foreign(m) || m.facts.Live.OK {
		return false
	}
	if _, shown := identity(m); shown {
		return true
	}
	return !d.Value.DB.OK || v.ofThisCluster(d.Value.DB.Value.Members)
}

// logless tells a member of which a db is left, and not the log that would name its cluster.
func (v view) logless(m memberView) bool {
	_, shown := identity(m)
	return !shown && m.facts.Disk.Value.DB.OK && v.mayBeOurs(m)
}

// agrees tells a db against which nothing in a member's log speaks. That is no proof: a restore
// gives the same IDs and terms again, which shows only while the log goes back to it.
func agrees(db cluster.DB, m memberView) bool {
	log := m.facts.Disk.Value.Log.Value
	switch {
	case log.Restored > 0, !lists(db, m):
		return false
	case db.ConsistentIndex > log.LastIndex:
		return db.Term == 0 || db.Term >= log.TermAt(min(log.Commit, log.LastIndex)) // etcd 3.4 notes none
	case db.ConsistentIndex < log.FirstIndex:
		return db.Term > 0 && db.Term <= log.TermAt(log.FirstIndex)
	}
	return db.Term > 0 && db.Term == log.TermAt(db.ConsistentIndex)
}

// preferDB chooses an intact db whose log is gone, where the choice would else be something
// older. Where there is nothing else, the operator has to look for a backup first.
func (v view) preferDB(cs []Candidate) {
	intact := func(c Candidate) bool { return c.Kind == FromPages && !c.Scattered && v.logless(v.named(c.Member)) }
	chosen, best := slices.IndexFunc(cs, func(c Candidate) bool { return c.Chosen }), slices.IndexFunc(cs, intact)
	if chosen < 0 || best < 0 || cs[chosen].Kind == FromDisks || cs[best].Revision.Value <= cs[chosen].Revision.Value {
		return
	}
	was, c := &cs[chosen], &cs[best]
	kin := was.Kind == FromSurvivor && agrees(v.named(c.Member).facts.Disk.Value.DB.Value, v.named(was.Member))
	if kin && c.LastIndex <= was.LastIndex {
		return // the survivor's revision is that of its own, broken db
	}
	if was.Kind == FromSurvivor && !kin || v.ofAnEarlierLife(*c, *was) {
		doubt := i18n.New("candidate.behind-aside", c.ID, c.Revision.Value)
		was.Loss.Proven, was.Loss.Doubt = false, &doubt
		return
	}
	for i := range cs {
		if intact(cs[i]) {
			cs[i].Why = i18n.New("candidate.loses-more", c.ID)
		}
	}
	c.Chosen, c.Why = true, i18n.New("candidate.chosen.db", was.ID)
	was.Chosen, was.Why = false, i18n.New("candidate.loses-more", c.ID)
	if doubt, silent := v.silence(); silent {
		c.Loss.Doubt = &doubt
	}
}

// ofAnEarlierLife tells a db with more revisions than a candidate that is younger, or another cluster's.
func (v view) ofAnEarlierLife(db, c Candidate) bool {
	its, other := v.ageOf(db), v.ageOf(c)
	if its.foreign(other) || other.after(its) || later(other.renewed, db.At) {
		return true
	}
	return slices.ContainsFunc(v.facts.Backups.Value, func(b cluster.BackupFacts) bool {
		return v.dated(b) && b.Revision < db.Revision.Value && later(b.Created, db.At)
	})
}

// staleBackup is the age from which a backup loses more than a few damaged pages do.
const staleBackup = 7 * 24 * time.Hour

// newerPages returns a damaged db that is newer than the chosen backup, if there is one.
// better reports that the backup is so old that the db's readable pages keep more.
func (v view) newerPages(d Diagnosis) (pages Candidate, better bool) {
	backup, chosen := d.Chosen()
	c, found := d.PageRecovery()
	db := v.named(c.Member).facts.Disk.Value.DB
	if d.Scenario != AllLost || !chosen || !backup.stored() || !found || !c.Scattered || !db.OK || db.Value.Revision <= backup.Revision.Value {
		return Candidate{}, false
	}
	return c, c.At.Sub(backup.At) > staleBackup
}

// hasDB tells whether there is a db file, in whatever state.
func hasDB(m memberView) bool {
	for _, d := range m.facts.Disk.Value.Damage {
		if d.Kind == cluster.DamageDBMissing {
			return false
		}
	}
	return true
}

func pageRecoveryOf(m memberView) Candidate {
	d := m.facts.Disk.Value
	c := Candidate{ID: "remains:" + m.cfg.Name, Kind: FromPages, Host: m.cfg.Host, Member: m.cfg.Name, Path: m.cfg.DataDir,
		At: modified(m), Revision: cluster.Unknown[int64]("the db is broken: what is left of it shows when its pages are searched"),
		Integrity: Partial, DB: m.cfg.Name, Scattered: !usableDB(m),
		Loss: Loss{Revisions: cluster.Unknown[int64]("what is missing shows only when the db is read"), Objects: cluster.Unknown[int64]("not known before")}}
	if d.Log.OK && c.Scattered {
		c.Log = m.cfg.Name // goes on from there, where it can
	}
	why := "candidate.remains-whole"
	switch {
	case c.Scattered:
		why = "candidate.remains"
	case twoLives(m):
		why = "candidate.remains-alone"
	}
	if d.DB.OK {
		c.LastTerm, c.LastIndex = d.DB.Value.Term, d.DB.Value.ConsistentIndex
		if !c.Scattered {
			c.Revision, c.Loss.Revisions = cluster.Is(d.DB.Value.Revision), cluster.Unknown[int64]("no log tells")
		}
	}
	doubt := i18n.New(why+"-doubt", m.cfg.Name)
	c.Loss.Doubt = &doubt
	c.Why = i18n.New(why, c.ID)
	return c
}

// fromDB tells that a db without its log was chosen.
func (d Diagnosis) fromDB() bool {
	c, _ := d.Chosen()
	return c.Kind == FromPages
}

// PageRecovery gives the first candidate that is only there for whoever names it.
func (d Diagnosis) PageRecovery() (Candidate, bool) {
	for _, c := range d.Candidates {
		if c.Kind == FromPages {
			return c, true
		}
	}
	return Candidate{}, false
}
