package selection

import (
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// memberCandidates returns a candidate for each member that has data: those of the lineage first, and
// the most advanced first among them.
func memberCandidates(v view.Cluster, conflicts Conflicts) []Candidate {
	var own, others []Candidate
	for _, m := range v.Members {
		live, responds := m.Facts.Live.Get()
		switch _, hasWAL := m.ClusterID(); {
		case responds && conflicts.InProcess && m.RunsOnDeletedFiles() && v.SameLineage(m):
			own = append(own, processCandidate(v, m, live))
		case !m.HasData() || m.Replaced || !hasWAL:
		case v.SameLineage(m):
			own = append(own, survivor(v, m))
		default:
			c := survivor(v, m)
			if !c.usesOwnFiles() { // another member's db belongs to another history
				c = c.refused(noBaseText(m))
			}
			others = append(others, c)
		}
	}
	sort.SliceStable(own, func(i, j int) bool { return own[i].betterThan(own[j]) })
	// The indexes of serving members were read at different times, but their leader has every write.
	if i := slices.IndexFunc(own, func(c Candidate) bool { return isServingLeader(v.Member(c.Member)) }); i > 0 && conflicts.InProcess {
		own = slices.Concat(own[i:i+1], own[:i], own[i+1:])
	}
	return append(own, others...)
}

func isServingLeader(m view.Member) bool {
	live, responds := m.Facts.Live.Get()
	return responds && m.Linearizable() && live.Leader == live.MemberID
}

// processCandidate returns the deleted files that a member still has open.
func processCandidate(v view.Cluster, m view.Member, live cluster.LiveMember) Candidate {
	name := m.Config.Name
	return Candidate{ID: m.SourceID(), Kind: FromSurvivor, Integrity: Partial, Host: m.Config.Host, Member: name, Path: m.Config.DataDir,
		Log: name, DB: name, Revision: cluster.Is(live.Revision), LastTerm: live.Term, LastIndex: live.Index, At: v.Facts.At}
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
		Path: m.Config.DataDir, LastTerm: p.Term, LastIndex: p.Index, At: modTime(m.Facts.Disk),
		Log: m.Config.Name, Integrity: Partial}
	dbMember, hasDB := dbFor(v, m)
	switch base, hasSnapshotBase := baseFor(v, m); {
	case hasDB:
		c.DB = dbMember.Config.Name
		if c.DB == c.Member && m.WALIntact() {
			c.Integrity = Intact
		}
	case hasSnapshotBase:
		c.Base = &cluster.SnapshotPlace{Host: base.Host, Path: base.Path}
	case !logOutweighsDB(m):
		c = c.refused(noBaseText(m))
	}
	if revision, exact := revisionOf(v, c); exact {
		c.Revision = cluster.Is(revision)
	} else {
		c.setMinRevision(revision)
	}
	return c
}

// revisionOf returns the revision of a survivor if a replay or a forecast has shown it. Otherwise it returns
// that of its base, because failed transactions, elections and lease grants are entries without a revision.
func revisionOf(v view.Cluster, c Candidate) (revision int64, exact bool) {
	if c.DB == c.Member {
		return revisionOfOwnFiles(v.Member(c.Member))
	}
	base, _ := ContentsOf(v, c)
	db, read := base.Get()
	if !read {
		return 0, false
	}
	return db.Revision, c.Base == nil && db.ConsistentIndex == c.LastIndex
}

// revisionOfOwnFiles is revisionOf for a member's WAL on its own db.
func revisionOfOwnFiles(m view.Member) (revision int64, exact bool) {
	live, responds := m.Facts.Live.Get()
	forecast, hasForecast := m.Revision().Get()
	log, hasLog := m.Log()
	walIsCounted := hasLog && (log.Exact || log.RevisionsBeyondDB == 0)
	walIsGone := !hasLog && !m.HasUnreadWAL()
	switch {
	case responds && m.Linearizable():
		return live.Revision, true
	case m.Replayed.Revision > 0 && !responds:
		return m.Replayed.Revision, true
	case !m.UsableDB() || !hasForecast:
		return 0, false
	case walIsCounted, walIsGone:
		return forecast, true
	}
	return m.AppliedRevision(), false
}

// dbFor returns the member with a db on which m's WAL can be replayed. That is m itself or, because all
// members apply the same entries, another member. The db must reach the start of the WAL.
func dbFor(v view.Cluster, m view.Member) (view.Member, bool) {
	if m.UsableDB() && !walStartsAfterDB(m) && !m.HasMismatchedWAL() {
		return m, true
	}
	log, read := m.Log()
	if !read {
		return view.Member{}, false
	}
	var best view.Member
	found, mostApplied := false, uint64(0)
	for _, o := range v.Members {
		db, canLend := lendableDB(v, o, m)
		isBetter := !found || db.ConsistentIndex > mostApplied
		if canLend && log.Continues(db.ConsistentIndex) && isBetter {
			best, found, mostApplied = o, true, db.ConsistentIndex
		}
	}
	hasConfirmedLender := found && shareRequests(m, best)
	if !hasConfirmedLender && walHasAllWrites(m) && !m.HasMismatchedWAL() {
		return m, true
	}
	return best, found
}

// lendableDB returns the db of a lender, and whether it is usable and fits the history of m's WAL.
func lendableDB(v view.Cluster, lender, m view.Member) (cluster.DB, bool) {
	disk, read := lender.Facts.Disk.Get()
	db, hasDB := disk.DB.Get()
	// A snapshot received from the leader is valid only with the receiver's own WAL, and a db
	// from another history with no WAL at all.
	if !read || !hasDB || !lender.UsableDB() || disk.Received != "" || lender.HasMismatchedWAL() {
		return cluster.DB{}, false
	}
	// A db that has lost its WAL has no cluster ID, so it must match m's WAL instead.
	matchesWAL := v.HasDBWithoutWAL(lender) && dbMatchesWAL(db, m)
	sameCluster := v.SameLineage(lender) || matchesWAL
	return db, sameCluster && !history.Contradicts(m, lender) && history.ObjectsContradict(v, m, lender).IsZero()
}

// shareRequests reports whether the WAL of one member confirms that of the other.
func shareRequests(a, b view.Member) bool { return confirms(a, b) || confirms(b, a) }

// confirms reports whether the WAL of one member is known to have the last request of an earlier one.
func confirms(later, earlier view.Member) bool {
	x, y, read := view.Logs(later, earlier)
	return read && x.Confirms(y)
}

// HostOfLogWithoutDB returns the host of the most advanced intact WAL that has no base, or "".
func HostOfLogWithoutDB(v view.Cluster) string {
	c, _ := First(memberCandidates(v, Conflicts{}), func(c Candidate) bool {
		m := v.Member(c.Member)
		return c.Integrity == Unusable && m.WALIntact() && v.SameLineage(m)
	})
	return c.Host
}

// baseFor returns the newest snapshot that m's WAL can be replayed on, for a member without a db.
func baseFor(v view.Cluster, m view.Member) (best view.Snapshot, found bool) {
	log, read := m.Log()
	if !read || !m.WALIntact() {
		return best, false
	}
	end, mostApplied := shippedLogEnd(v), uint64(0)
	shipped := end != nil && !end.Superseded && v.IsLineage(end.ClusterID)
	for _, b := range v.Snapshots() {
		db, read := b.DB.Get()
		if !read || !v.IsIntactSnapshot(b) || db.ConsistentIndex < log.FirstIndex || db.ConsistentIndex >= log.LastIndex {
			continue
		}
		sameTerm := log.TermAt(db.ConsistentIndex) == db.Term
		// Equal terms alone can also occur in another history, so the snapshot must come from this
		// cluster's shipped log or share writes with the WAL. etcd 3.4 stores no term in the db.
		fromOwnShippedLog := shipped && b.Origin.Replayed && sameTerm
		sharesWrites := sharesHistory(v, b.SnapshotFacts, m) && (sameTerm || db.Term == 0)
		fits := fromOwnShippedLog || sharesWrites
		if listsMember(db, m) && fits && db.ConsistentIndex > mostApplied {
			best, found, mostApplied = b, true, db.ConsistentIndex
		}
	}
	return best, found
}

// sharesHistory reports whether a snapshot shares writes with m's WAL, or with a WAL of the same history.
func sharesHistory(v view.Cluster, b cluster.SnapshotFacts, m view.Member) bool {
	db, hasDB := b.DB.Get()
	return hasDB && slices.ContainsFunc(v.Members, func(o view.Member) bool {
		own, other, read := view.Logs(m, o)
		coversBoth := read && other.LastIndex >= min(db.ConsistentIndex, own.LastIndex) // they may have split after its end
		linked := o.Config.Name == m.Config.Name || coversBoth && shareRequests(m, o)
		return slices.Contains(b.SameHistoryAs, o.Config.Name) && v.SameLineage(o) && linked && !history.Contradicts(m, o)
	})
}

// walHasAllWrites reports whether all of a member's data can be rebuilt from its WAL alone.
func walHasAllWrites(m view.Member) bool {
	log, hasLog := m.Log()
	db, hasDB := m.DB()
	dbIsAhead := hasDB && db.ConsistentIndex > log.LastIndex
	return hasLog && log.FromBootstrap && !dbIsAhead
}

// logOutweighsDB reports whether a WAL that goes back to the bootstrap has more writes than the db
// from another history that is in the same data dir.
func logOutweighsDB(m view.Member) bool {
	log, hasLog := m.Log()
	db, hasDB := m.DB()
	dbHasMore := hasDB && db.Revision >= 1+log.Writes
	return hasLog && m.HasMismatchedWAL() && m.WALIntact() && log.FromBootstrap && !dbHasMore
}

// walStartsAfterDB reports whether there is a gap between a member's db and the start of its WAL.
// The gap was covered by a snapshot from the leader.
func walStartsAfterDB(m view.Member) bool {
	log, hasLog := m.Log()
	db, hasDB := m.DB()
	return hasLog && hasDB && log.StartsAfter(db.ConsistentIndex)
}

// modTime returns when a data dir was last written, or zero if that is unknown.
func modTime(disk cluster.Known[cluster.DataDir]) time.Time {
	if d, read := disk.Get(); read {
		return d.Modified
	}
	return time.Time{}
}
