package diagnose

import (
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// remains returns the candidates of last resort: damaged dbs that need page recovery, and dbs
// without a WAL. Their loss cannot be counted, so the operator must name them. See preferDB for the
// exception.
func (v view) remains(newer map[string]bool) []Candidate {
	if v.quorumServing {
		return nil
	}
	usable := v.usableSurvivors()
	var out []Candidate
	for _, m := range v.members {
		// The member's files are worth reading if nothing better is left on the disks, and no backup
		// is known to be ahead of them.
		behindBackup := v.sameLineage(m) && v.overtaken(v.survivor(m, Loss{}), newer)
		lastResort := len(usable) == 0 && len(v.intactVoters()) < v.quorum && !behindBackup
		aheadOfSurvivor := len(usable) > 0 && v.hasDBWithoutWAL(m) && m.facts.Disk.Value.DB.Value.Revision > usable[0].Revision.Value
		if (lastResort || aheadOfSurvivor) && v.mayBeOurs(m) && hasDB(m) {
			c := pageRecoveryOf(m)
			if high := v.highestRevision(); c.Revision.OK && high.Value > c.Revision.Value {
				c.Loss.Revisions = cluster.Unknown[int64]("at least %d revisions", high.Value-c.Revision.Value)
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

// mayBeOurs reports whether a stopped member's files can belong to this cluster. Either they have
// its cluster ID, or the ID was lost with the WAL and the db's member list does not rule it out.
func (v view) mayBeOurs(m memberView) bool {
	d := m.facts.Disk
	if !d.OK || d.Value.State != cluster.DirData || v.foreign(m) || m.facts.Live.OK {
		return false
	}
	if _, shown := clusterIDOf(m); shown {
		return true
	}
	return !d.Value.DB.OK || v.ofThisCluster(d.Value.DB.Value.Members)
}

// hasDBWithoutWAL reports whether a member has a db but has lost the WAL with its cluster ID.
func (v view) hasDBWithoutWAL(m memberView) bool {
	_, shown := clusterIDOf(m)
	return !shown && m.facts.Disk.Value.DB.OK && v.mayBeOurs(m)
}

// dbMatchesWAL reports whether a db is consistent with m's WAL. That does not prove a shared
// history: a restore can produce the same IDs and terms again, and is detectable only while the WAL
// still goes back to it.
func dbMatchesWAL(db cluster.DB, m memberView) bool {
	log := m.facts.Disk.Value.Log.Value
	switch {
	case log.Restored > 0, !listsMember(db, m):
		return false
	case db.ConsistentIndex > log.LastIndex:
		return db.Term == 0 || db.Term >= log.TermAt(min(log.Commit, log.LastIndex)) // etcd 3.4 stores no term in the db
	case db.ConsistentIndex < log.FirstIndex:
		return db.Term > 0 && db.Term <= log.TermAt(log.FirstIndex)
	}
	return db.Term > 0 && db.Term == log.TermAt(db.ConsistentIndex)
}

// preferDB chooses an intact db without a WAL if it is ahead of the chosen candidate. If nothing
// was chosen, it does not choose the db, because the operator should look for a backup first.
func (v view) preferDB(cs []Candidate) {
	intact := func(c Candidate) bool {
		return c.Kind == FromPages && !c.Scattered && v.hasDBWithoutWAL(v.member(c.Member))
	}
	chosen, best := slices.IndexFunc(cs, isChosen), slices.IndexFunc(cs, intact)
	if chosen < 0 || best < 0 || cs[chosen].Kind == FromDisks || cs[best].Revision.Value <= cs[chosen].Revision.Value {
		return
	}
	previous, c := &cs[chosen], &cs[best]
	sameHistory := previous.Kind == FromSurvivor && dbMatchesWAL(v.member(c.Member).facts.Disk.Value.DB.Value, v.member(previous.Member))
	if sameHistory && c.LastIndex <= previous.LastIndex {
		return // the survivor has these entries; its lower revision was read from its damaged db
	}
	// The db's higher revision may come from another history. Mention it, but keep the choice.
	contradictsSurvivor := previous.Kind == FromSurvivor && !sameHistory
	if contradictsSurvivor || v.isFromOtherHistory(*c, *previous) {
		doubt := i18n.New("candidate.behind-aside", c.ID, c.Revision.Value)
		previous.Loss.Proven, previous.Loss.Doubt = false, &doubt
		return
	}
	for i := range cs {
		if intact(cs[i]) {
			cs[i].Why = i18n.New("candidate.loses-more", c.ID)
		}
	}
	c.Chosen, c.Why = true, i18n.New("candidate.chosen.db", previous.ID)
	previous.Chosen, previous.Why = false, i18n.New("candidate.loses-more", c.ID)
	if doubt, silent := v.vaultOutage(); silent {
		c.Loss.Doubt = &doubt
	}
}

// isFromOtherHistory reports whether db, despite its higher revision, belongs to another cluster
// than c or to an abandoned history. The evidence is more recent data with a lower revision.
func (v view) isFromOtherHistory(db, c Candidate) bool {
	dbTime, other := v.leaseTimeOf(db), v.leaseTimeOf(c)
	if dbTime.otherCluster(other) || other.after(dbTime) || clearlyAfter(other.renewed, db.At) {
		return true
	}
	return slices.ContainsFunc(v.facts.Backups.Value, func(b cluster.BackupFacts) bool {
		return v.hasReliableTime(b) && b.Revision < db.Revision.Value && clearlyAfter(b.Created, db.At)
	})
}

// staleBackup is the age from which a backup loses more than a few damaged pages do.
const staleBackup = 7 * 24 * time.Hour

// pagesAhead returns a damaged db that is newer than the chosen backup, if there is one.
// better reports that the backup is so old that the db's readable pages keep more.
func (v view) pagesAhead(cs []Candidate) (pages Candidate, better bool) {
	backup, _ := firstCandidate(cs, isChosen)
	c, _ := firstCandidate(cs, func(c Candidate) bool { return c.Kind == FromPages })
	db := v.member(c.Member).facts.Disk.Value.DB
	aheadOfBackup := backup.stored() && db.OK && db.Value.Revision > backup.Revision.Value
	if !c.Scattered || !aheadOfBackup {
		return Candidate{}, false
	}
	return c, c.At.Sub(backup.At) > staleBackup
}

// newerPages is pagesAhead for a cluster that has no usable data dir.
func (v view) newerPages(d Diagnosis) (pages Candidate, better bool) {
	if d.Scenario != AllLost {
		return Candidate{}, false
	}
	return v.pagesAhead(d.Candidates)
}

// hasDB reports whether a member has a db file, even a damaged one.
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
		At: modified(m), Revision: cluster.Unknown[int64]("the db is damaged; the revision is known only after page recovery"),
		Integrity: Partial, DB: m.cfg.Name, Scattered: !usableDB(m),
		Loss: Loss{Revisions: cluster.Unknown[int64]("the loss is known only after the db is read"), Objects: cluster.Unknown[int64]("not known in advance")}}
	if d.Log.OK && c.Scattered {
		c.Log = m.cfg.Name // replayed on the recovered db as far as possible
	}
	why := "candidate.remains-whole"
	switch {
	case c.Scattered:
		why = "candidate.remains"
	case hasMismatchedWAL(m):
		why = "candidate.remains-alone"
	}
	if d.DB.OK {
		c.LastTerm, c.LastIndex = d.DB.Value.Term, d.DB.Value.ConsistentIndex
		if !c.Scattered {
			c.Revision, c.Loss.Revisions = cluster.Is(d.DB.Value.Revision), cluster.Unknown[int64]("there is no WAL to compare with")
		}
	}
	doubt := i18n.New(why+"-doubt", m.cfg.Name)
	c.Loss.Doubt = &doubt
	c.Why = i18n.New(why, c.ID)
	return c
}

// choseDBWithoutWAL reports whether the chosen candidate is a db without its WAL.
func (d Diagnosis) choseDBWithoutWAL() bool {
	c, _ := d.Chosen()
	return c.Kind == FromPages
}

// PageRecovery returns the best candidate of the kind FromPages.
func (d Diagnosis) PageRecovery() (Candidate, bool) {
	return firstCandidate(d.Candidates, func(c Candidate) bool { return c.Kind == FromPages })
}
