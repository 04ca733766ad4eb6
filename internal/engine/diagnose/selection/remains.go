package selection

import (
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// remains returns the candidates of last resort: damaged dbs that need page recovery, and dbs
// without a WAL. Their loss cannot be counted, so the operator must name them. See chooseDBAhead for the
// exception.
func (s *sources) remains() []Candidate {
	v, usable := s.v, s.usableSurvivors()
	var out []Candidate
	for _, m := range v.Members {
		// The member's files are worth reading if nothing better is left on the disks, and no backup
		// is known to be ahead of them.
		behindBackup := v.SameLineage(m) && s.isOvertaken(survivor(v, m))
		lastResort := len(usable) == 0 && len(v.IntactVoters()) < v.Quorum && !behindBackup
		aheadOfSurvivor := len(usable) > 0 && v.HasDBWithoutWAL(m) && dbPasses(v, m.Facts.Disk.Value.DB.Value, usable[0])
		if (lastResort || aheadOfSurvivor) && v.MayBeOurs(m) && !m.HasDamage(cluster.DamageDBMissing) {
			out = append(out, pageRecoveryOf(m))
		}
	}
	sort.SliceStable(out, func(i, j int) bool { // intact dbs first, then the most advanced
		a, b := out[i], out[j]
		if a.NeedsPageRecovery != b.NeedsPageRecovery {
			return b.NeedsPageRecovery
		}
		if a.position() != b.position() {
			return b.position().Less(a.position())
		}
		return a.Revision.Value > b.Revision.Value
	})
	return out
}

// dbMatchesWAL reports whether a db is consistent with m's WAL. That does not prove a shared
// history: a restore can produce the same IDs and terms again, and is detectable only while the WAL
// still goes back to it.
func dbMatchesWAL(db cluster.DB, m view.Member) bool {
	log := m.Facts.Disk.Value.Log.Value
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

// isDBWithoutWAL reports whether a candidate is an intact db that has lost its WAL.
func (s *sources) isDBWithoutWAL(c Candidate) bool {
	return c.Kind == FromPages && !c.NeedsPageRecovery && s.v.HasDBWithoutWAL(s.v.Member(c.Member))
}

// chooseDBAhead chooses an intact db without a WAL if it continues the chosen candidate. Without any
// other source the db is not chosen, because the operator should look for a backup first. The db may
// also be from a fork, so a compared source with more changes by users is chosen instead.
func (s *sources) chooseDBAhead(candidates []Candidate) {
	previous, best := &candidates[slices.IndexFunc(candidates, isChosen)], slices.IndexFunc(candidates, s.isDBWithoutWAL)
	if best < 0 || previous.Kind == FromDisks || !s.relate(candidates[best], *previous).newer {
		return
	}
	db := &candidates[best]
	winner, why := db, i18n.New("candidate.chosen.db", "chosen: its WAL is missing, but its db is intact and newer than %s", previous.ID)
	for i, c := range candidates {
		if c.eligible() && s.v.Facts.Compared.Lead(comparedAs(s.v, c), comparedAs(s.v, *winner)) > 0 {
			winner, why = &candidates[i], i18n.Textf("chosen: it has more changes by users than %s", db.ID)
		}
	}
	for i, c := range candidates {
		if c.Chosen || s.isDBWithoutWAL(c) {
			candidates[i].Chosen, candidates[i].Why = false, LosesMore(winner.ID)
		}
	}
	winner.Chosen, winner.Why = true, why
}

// isFromOtherHistory reports whether db, despite its higher revision, belongs to an abandoned
// history. The evidence is more recent data with a lower revision.
func isFromOtherHistory(v view.Cluster, db, c Candidate) bool {
	dbTime, chosenTime := leaseTimeOf(v, db), leaseTimeOf(v, c)
	if chosenTime.after(dbTime) || view.ClearlyAfter(chosenTime.renewed, db.At) {
		return true
	}
	return slices.ContainsFunc(v.Facts.Backups.Value, func(b cluster.BackupFacts) bool {
		return hasReliableTime(v, b) && b.Revision < db.Revision.Value && view.ClearlyAfter(b.Created, db.At)
	})
}

// staleBackupAge is the age from which a backup loses more than a few damaged pages do.
const staleBackupAge = 7 * 24 * time.Hour

// PagesAhead returns a damaged db that is newer than the chosen backup, if there is one.
// better reports that the backup is so old that the db's readable pages keep more.
func PagesAhead(v view.Cluster, candidates []Candidate) (pages Candidate, better bool) {
	backup, _ := Chosen(candidates)
	c, _ := First(candidates, func(c Candidate) bool { return c.Kind == FromPages })
	db := v.Member(c.Member).Facts.Disk.Value.DB
	aheadOfBackup := backup.Stored() && db.OK && db.Value.Revision > backup.Revision.Value
	if !c.NeedsPageRecovery || !aheadOfBackup {
		return Candidate{}, false
	}
	return c, c.At.Sub(backup.At) > staleBackupAge
}

// pageRecoveryOf returns the candidate for a member's damaged db, or for its db without a usable WAL.
func pageRecoveryOf(m view.Member) Candidate {
	d := m.Facts.Disk.Value
	c := Candidate{ID: "remains:" + m.Config.Name, Kind: FromPages, Host: m.Config.Host, Member: m.Config.Name, Path: m.Config.DataDir,
		At: dataDirModTime(m), Revision: cluster.Unknown[int64]("the db is damaged; the revision is known only after page recovery"),
		Integrity: Partial, DB: m.Config.Name, NeedsPageRecovery: !m.UsableDB(), Why: describeRemains(m)}
	if d.Log.OK && c.NeedsPageRecovery {
		c.Log = m.Config.Name // replayed on the recovered db as far as possible
	}
	if d.DB.OK {
		c.LastTerm, c.LastIndex = d.DB.Value.Term, d.DB.Value.ConsistentIndex
		if !c.NeedsPageRecovery {
			c.Revision = cluster.Is(d.DB.Value.Revision)
		}
	}
	return c
}

// describeRemains says what is left of a member's files.
func describeRemains(m view.Member) i18n.Text {
	source := "remains:" + m.Config.Name
	switch {
	case !m.UsableDB():
		return i18n.New("candidate.remains",
			"never chosen automatically: the db is damaged. Its readable pages can be recovered, but there is no way to tell what is missing. Look for a backup first; --source %s selects it", source)
	case m.HasMismatchedWAL():
		return i18n.New("candidate.remains-alone",
			"never chosen automatically: the db is intact, but its WAL belongs to another history. Look for a newer backup first; --source %s uses the db as it is", source)
	}
	return i18n.New("candidate.remains-whole",
		"not chosen: the db is intact, but the WAL with the last writes is missing. Look for a newer backup first; --source %s selects it", source)
}

// remainsDoubt says why the remains of a member's files may lack writes.
func remainsDoubt(m view.Member) i18n.Text {
	switch {
	case !m.UsableDB():
		return i18n.New("candidate.remains-doubt",
			"This data comes from the readable pages of the damaged db of %s and cannot be verified. Objects may be missing, damaged or outdated, and deleted objects may reappear.", m.Config.Name)
	case m.HasMismatchedWAL():
		return i18n.New("candidate.remains-alone-doubt",
			"The db of %s is used as it is. Its WAL belongs to another history, and only you can decide which of the two has the data you need. Both are kept.", m.Config.Name)
	}
	return i18n.New("candidate.remains-whole-doubt",
		"The db of %s is intact, but its WAL is missing. An unknown number of writes that had not reached the db are lost.", m.Config.Name)
}
