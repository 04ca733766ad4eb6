package selection

import (
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// remains returns the dbs that cannot be used with their own WAL: damaged or unread ones, which need page recovery,
// and intact ones whose WAL is missing or from another history.
func remains(v view.Cluster) (out []Candidate) {
	for _, m := range v.Members {
		_, hasWAL := m.Log()
		isOwnBase := m.UsableDB() && hasWAL && !m.HasMismatchedWAL() && !walStartsAfterDB(m)
		hasAnyData := !m.HasDamage(cluster.DamageDBMissing) && !m.HasOnlyBlankDB()
		if !isOwnBase && hasAnyData && v.MayBeOurs(m) {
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
		return a.Reached() > b.Reached()
	})
	return out
}

// dbMatchesWAL reports whether a db is consistent with m's WAL. That does not prove a shared
// history: a restore can produce the same IDs and terms again, and is detectable only while the WAL
// still goes back to it.
func dbMatchesWAL(db cluster.DB, m view.Member) bool {
	switch log, read := m.Log(); {
	case !read, log.Restored > 0, !listsMember(db, m):
		return false
	case db.ConsistentIndex > log.LastIndex:
		return db.Term == 0 || db.Term >= log.TermAt(min(log.Commit, log.LastIndex)) // etcd 3.4 stores no term in the db
	case db.ConsistentIndex < log.FirstIndex:
		return db.Term > 0 && db.Term <= log.TermAt(log.FirstIndex)
	default:
		return db.Term > 0 && db.Term == log.TermAt(db.ConsistentIndex)
	}
}

// staleBackupAge is the age from which a backup loses more than a few damaged pages do.
const staleBackupAge = 7 * 24 * time.Hour

// outweighsBackups reports whether a damaged db is the only data of a member, and is so much newer than
// every backup that its readable pages keep more.
func (s *sources) outweighsBackups(pages *source) bool {
	hasBetter := slices.ContainsFunc(s.all, func(x *source) bool {
		isStale := x.Stored() && x.Reached() < pages.Reached() && pages.At.Sub(x.At) > staleBackupAge
		return x.Integrity != Unusable && !x.NeedsPageRecovery && !isStale
	})
	return !hasBetter && pages == s.find(func(x *source) bool { return x.NeedsPageRecovery })
}

// PagesAhead returns a damaged db that is newer than the best backup, if there is one.
func PagesAhead(candidates []Candidate) (pages Candidate, found bool) {
	backup, hasBackup := First(candidates, func(c Candidate) bool { return c.Stored() && (c.Chosen || c.Rival) })
	pages, _ = First(candidates, func(c Candidate) bool { return c.Kind == FromPages })
	return pages, hasBackup && pages.NeedsPageRecovery && pages.Reached() > backup.Reached()
}

// pageRecoveryOf returns the candidate for a member's damaged db, or for its db without a usable WAL.
func pageRecoveryOf(m view.Member) Candidate {
	c := Candidate{ID: "remains:" + m.Config.Name, Kind: FromPages, Host: m.Config.Host, Member: m.Config.Name, Path: m.Config.DataDir,
		At: modTime(m.Facts.Disk), Revision: cluster.Unknown[int64]("the db is damaged; the revision is known only after page recovery"),
		Integrity: Partial, DB: m.Config.Name, NeedsPageRecovery: !m.UsableDB(), Why: describeRemains(m)}
	if m.HasUnreadDB() {
		c.Revision = cluster.Unknown[int64]("the db could not be read")
	}
	if _, hasWAL := m.Log(); hasWAL && c.NeedsPageRecovery {
		c.Log = m.Config.Name // replayed on the recovered db as far as possible
	}
	if db, read := m.DB(); read {
		c.LastTerm, c.LastIndex = db.Term, db.ConsistentIndex
		if c.NeedsPageRecovery {
			c.MinRevision = db.Revision
		} else {
			c.Revision = cluster.Is(db.Revision)
		}
	}
	return c
}

// describeRemains says what is left of a member's files.
func describeRemains(m view.Member) i18n.Text {
	source := "remains:" + m.Config.Name
	switch {
	case m.HasUnreadDB():
		return i18n.Textf("never chosen automatically: the db could not be read, and may be intact. Make it readable first; --source %s recovers the pages that can be read", cmdline.QuoteShell(source))
	case !m.UsableDB():
		return i18n.New("candidate.remains",
			"never chosen automatically: the db is damaged. Its readable pages can be recovered, but there is no way to tell what is missing. Look for a backup first; --source %s selects it", cmdline.QuoteShell(source))
	case m.HasUnreadWAL():
		return i18n.Textf("not chosen: the db is intact, but its WAL could not be read. Make it readable first; --source %s uses the db alone", cmdline.QuoteShell(source))
	case m.HasMismatchedWAL():
		return i18n.New("candidate.remains-alone",
			"never chosen automatically: the db is intact, but its WAL belongs to another history. Look for a newer backup first; --source %s uses the db as it is", cmdline.QuoteShell(source))
	}
	return i18n.New("candidate.remains-whole",
		"not chosen: the db is intact, but the WAL with the last writes is missing. Look for a newer backup first; --source %s selects it", cmdline.QuoteShell(source))
}

// remainsDoubt says why the remains of a member's files may lack writes.
func remainsDoubt(m view.Member) i18n.Text {
	switch {
	case m.HasUnreadDB():
		return i18n.Textf("The db of %s could not be read, so it is recovered page by page and cannot be verified. Objects may be missing, damaged or outdated, and deleted objects may reappear.", m.Config.Name)
	case !m.UsableDB():
		return i18n.New("candidate.remains-doubt",
			"This data comes from the readable pages of the damaged db of %s and cannot be verified. Objects may be missing, damaged or outdated, and deleted objects may reappear.", m.Config.Name)
	case m.HasUnreadWAL():
		return i18n.Textf("The WAL of %s could not be read. An unknown number of writes that had not reached its db are lost.", m.Config.Name)
	case m.HasMismatchedWAL():
		return i18n.New("candidate.remains-alone-doubt",
			"The db of %s is used as it is. Its WAL belongs to another history, and only you can decide which of the two has the data you need. Both are kept.", m.Config.Name)
	}
	return i18n.New("candidate.remains-whole-doubt",
		"The db of %s is intact, but its WAL is missing. An unknown number of writes that had not reached the db are lost.", m.Config.Name)
}
