package selection

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// survivors returns a candidate for each member of the lineage that has data, most advanced first.
func survivors(v view.Cluster) []Candidate {
	var out []Candidate
	for _, m := range v.Members {
		if v.SameLineage(m) && m.HasData() {
			out = append(out, survivor(v, m))
		}
	}
	sort.SliceStable(out, func(i, j int) bool { return out[i].betterThan(out[j]) })
	preferUnreverted(v, out)
	return out
}

// preferUnreverted puts a survivor with more writes before a reverted one. Reverted members can
// elect each other, so a later term in their logs does not mean that they have all committed writes.
func preferUnreverted(v view.Cluster, sorted []Candidate) {
	revert := history.FindReverted(v)
	if len(revert.Members) == 0 {
		return
	}
	isReverted := func(c Candidate) bool {
		// A damaged WAL cannot prove a revert, so its member is not in revert.Members.
		electedWithoutEntry := c.LastTerm > v.Member(revert.MissingEntry.KnownBy).Position().Term && !history.WALHasEntry(v.Member(c.Member), revert.MissingEntry.Position)
		return electedWithoutEntry || slices.ContainsFunc(revert.Members, func(m view.Member) bool { return m.Config.Name == c.Member })
	}
	i := slices.IndexFunc(sorted, func(c Candidate) bool { return !isReverted(c) && c.Integrity != Unusable })
	if i > 0 && compareMemberWrites(v, sorted[i], sorted[0]) > 0 {
		best := sorted[i]
		copy(sorted[1:], sorted[:i])
		sorted[0] = best
	}
}

// betterThan orders survivors: usable ones first, then by raft position, then those with intact files.
func (c Candidate) betterThan(o Candidate) bool {
	if (c.Integrity == Unusable) != (o.Integrity == Unusable) {
		return c.Integrity != Unusable
	}
	if c.position() != o.position() {
		return o.position().Less(c.position())
	}
	if c.Integrity != o.Integrity {
		return c.Integrity == Intact
	}
	return c.Member < o.Member
}

// survivor returns the candidate for m's WAL, replayed on the first base that fits: a member's db, a
// snapshot, or an empty db.
func survivor(v view.Cluster, m view.Member) Candidate {
	p := m.Position()
	c := Candidate{ID: m.SourceID(), Kind: FromSurvivor, Host: m.Config.Host, Member: m.Config.Name,
		Path: m.Config.DataDir, LastTerm: p.Term, LastIndex: p.Index, At: dataDirModTime(m),
		Revision: m.Revision(), Log: m.Config.Name, Integrity: Intact}
	dbMember, hasDB := dbFor(v, m)
	base, hasSnapshotBase := baseFor(v, m)
	switch {
	case !hasDB && hasSnapshotBase:
		c.Integrity, c.Base = Partial, &cluster.SnapshotPlace{Host: base.Host, Path: base.Path}
		c.Revision = cluster.Is(base.DB.Value.Revision + int64(c.LastIndex-base.DB.Value.ConsistentIndex))
		return c
	case !hasDB && logOutweighsDB(m):
		c.Integrity, c.Revision = Partial, cluster.Is(1+m.Facts.Disk.Value.Log.Value.Writes)
		return c
	case !hasDB:
		c.Integrity = Unusable
		c.Why = i18n.New("candidate.no-db",
			"unusable: no db was found to replay the WAL of %s onto; if the WAL is intact, copy a recent snapshot to that host and list it in salvor.yaml", m.Config.Name)
		return c
	case dbMember.Config.Name != m.Config.Name || !m.WALIntact():
		c.Integrity = Partial
	}
	c.DB = dbMember.Config.Name
	if m.HasMismatchedWAL() { // the revision of its own db is another history's
		c.Revision = cluster.Is(revisionAt(dbMember, c.LastIndex))
	}
	if !c.Revision.OK && dbMember.Config.Name == m.Config.Name { // the WAL is replayed on an empty db, which has revision 1
		c.Revision = cluster.Is(1 + m.Facts.Disk.Value.Log.Value.RevisionsBeyondDB)
	} else if !c.Revision.OK && (dbMember.Facts.Disk.Value.Log.OK || v.HasDBWithoutWAL(dbMember)) {
		c.Revision = cluster.Is(revisionAt(dbMember, c.LastIndex))
	}
	reachable := revisionAtMost(dbMember, c.LastIndex)
	if log := m.Facts.Disk.Value.Log.Value; c.DB == c.Member && c.LastIndex >= log.ReachIndex {
		reachable -= log.EntriesWithoutWrites
	}
	if walDamaged := m.Facts.Disk.Value.Log.OK && !m.WALIntact(); walDamaged && reachable < c.Revision.Value {
		c.Loss.Revisions, c.Revision.Value = cluster.Is(c.Revision.Value-reachable), reachable
	}
	return c
}

// revisionAtMost returns the highest revision that a replay up to index on m's db can reach. Entries
// after a damaged part of the WAL show that later revisions existed, but cannot be replayed.
func revisionAtMost(m view.Member, index uint64) int64 {
	db := m.Facts.Disk.Value.DB
	switch {
	case !m.UsableDB():
		return 1 + int64(index) // the WAL is replayed on an empty db
	case !db.OK:
		return math.MaxInt64 // the member is running and has reported its revision
	}
	return db.Value.Revision + int64(index-min(index, db.Value.ConsistentIndex))
}

// revisionAt estimates the revision of a db after a WAL is replayed on it up to index.
func revisionAt(dbMember view.Member, index uint64) int64 {
	r := dbMember.Revision().Value
	if last := dbMember.Position().Index; index > last {
		r += int64(index - last)
	}
	return r
}

// dbFor returns the member with a db on which m's WAL can be replayed. That is m itself or, because all
// members apply the same entries, another member. The db must reach the start of the WAL.
func dbFor(v view.Cluster, m view.Member) (view.Member, bool) {
	if m.UsableDB() && !walStartsAfterDB(m) && !m.HasMismatchedWAL() {
		return m, true
	}
	if !m.Facts.Disk.Value.Log.OK {
		return view.Member{}, false
	}
	log := m.Facts.Disk.Value.Log.Value
	var best view.Member
	found := false
	for _, o := range v.Members {
		// A db that has lost its WAL has no cluster ID, so it must match m's WAL instead.
		sameCluster := v.SameLineage(o) || v.HasDBWithoutWAL(o) && dbMatchesWAL(o.Facts.Disk.Value.DB.Value, m)
		// A snapshot received from the leader is valid only with the receiver's own WAL, and a db
		// from another history with no WAL at all.
		canLend := o.UsableDB() && o.Facts.Disk.Value.DB.OK && o.Facts.Disk.Value.Received == "" && !o.HasMismatchedWAL()
		if !sameCluster || !canLend || history.Contradicts(m, o) {
			continue
		}
		applied := o.Facts.Disk.Value.DB.Value.ConsistentIndex
		if log.Continues(applied) && (!found || applied > best.Facts.Disk.Value.DB.Value.ConsistentIndex) {
			best, found = o, true
		}
	}
	if !found && walHasAllWrites(m) && !m.HasMismatchedWAL() {
		return m, true
	}
	return best, found
}

// HostOfLogWithoutDB returns the host of the most advanced intact WAL that has no base, or "".
func HostOfLogWithoutDB(v view.Cluster) string {
	c, _ := First(survivors(v), func(c Candidate) bool { return c.Integrity == Unusable && v.Member(c.Member).WALIntact() })
	return c.Host
}

// baseFor returns the newest snapshot that m's WAL can be replayed on, for a member without a db.
func baseFor(v view.Cluster, m view.Member) (best view.Snapshot, found bool) {
	if !m.WALIntact() {
		return best, false
	}
	log := m.Facts.Disk.Value.Log.Value
	_, shipped := ownShippedLogEnd(v)
	for _, b := range v.Snapshots() {
		db := b.DB.Value
		if !v.IsIntactSnapshot(b) || db.ConsistentIndex < log.FirstIndex || db.ConsistentIndex >= log.LastIndex {
			continue
		}
		sameTerm := log.TermAt(db.ConsistentIndex) == db.Term
		// Equal terms alone can also occur in another history, so the snapshot must come from this
		// cluster's shipped log or share writes with the WAL. etcd 3.4 stores no term in the db.
		fromOwnShippedLog := shipped && b.Origin.Replayed && sameTerm
		sharesWrites := sharesHistory(v, b, m) && (sameTerm || db.Term == 0)
		fits := fromOwnShippedLog || sharesWrites
		if listsMember(db, m) && fits && db.ConsistentIndex > best.DB.Value.ConsistentIndex {
			best, found = b, true
		}
	}
	return best, found
}

// sharesHistory reports whether a snapshot shares writes with m's WAL, or with a WAL that does not
// contradict it.
func sharesHistory(v view.Cluster, b view.Snapshot, m view.Member) bool {
	return slices.ContainsFunc(v.Members, func(o view.Member) bool {
		return slices.Contains(b.SameHistoryAs, o.Config.Name) && v.SameLineage(o) && !history.Contradicts(m, o)
	})
}

// walHasAllWrites reports whether all of a member's data can be rebuilt from its WAL alone.
func walHasAllWrites(m view.Member) bool {
	d := m.Facts.Disk.Value
	dbIsAhead := d.DB.OK && d.DB.Value.ConsistentIndex > d.Log.Value.LastIndex
	return d.Log.OK && d.Log.Value.FromBootstrap && !dbIsAhead
}

// logOutweighsDB reports whether a WAL that goes back to the bootstrap has more writes than the db
// from another history that is in the same data dir.
func logOutweighsDB(m view.Member) bool {
	d := m.Facts.Disk.Value
	return m.HasMismatchedWAL() && m.WALIntact() && d.Log.Value.FromBootstrap && 1+d.Log.Value.Writes > d.DB.Value.Revision
}

// walStartsAfterDB reports whether there is a gap between a member's db and the start of its WAL.
// The gap was covered by a snapshot from the leader.
func walStartsAfterDB(m view.Member) bool {
	d := m.Facts.Disk.Value
	return d.DB.OK && d.Log.OK && d.Log.Value.StartsAfter(d.DB.Value.ConsistentIndex)
}

func dataDirModTime(m view.Member) time.Time {
	if !m.Facts.Disk.OK {
		return time.Time{}
	}
	return m.Facts.Disk.Value.Modified
}
