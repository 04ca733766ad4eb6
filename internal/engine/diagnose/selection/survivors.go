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
		switch _, hasWAL := m.ClusterID(); {
		case conflicts.InProcess && m.RunsOnDeletedFiles() && v.SameLineage(m):
			own = append(own, processCandidate(v, m))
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
	return m.Linearizable() && m.Facts.Live.Value.Leader == m.Facts.Live.Value.MemberID
}

// processCandidate returns the deleted files that a member still has open.
func processCandidate(v view.Cluster, m view.Member) Candidate {
	name, live := m.Config.Name, m.Facts.Live.Value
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
		Path: m.Config.DataDir, LastTerm: p.Term, LastIndex: p.Index, At: dataDirModTime(m),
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
	m, lender := v.Member(c.Member), v.Member(c.DB)
	log := m.Facts.Disk.Value.Log.Value
	switch {
	case c.Base != nil:
		return v.SnapshotFiles[view.SnapshotID(c.Base.Host, c.Base.Path)].DB.Value.Revision, false
	case c.DB == "":
		return 0, false
	case c.DB != c.Member:
		db := lender.Facts.Disk.Value.DB.Value
		return db.Revision, db.ConsistentIndex == c.LastIndex
	case m.Linearizable():
		return m.Facts.Live.Value.Revision, true
	case m.Replayed.Revision > 0 && !m.Facts.Live.OK:
		return m.Replayed.Revision, true
	case !m.UsableDB():
		return 0, false
	case log.Exact || log.RevisionsBeyondDB == 0:
		return m.Revision().Value, true
	}
	return m.AppliedRevision(), false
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
		if !sameCluster || !canLend || history.Contradicts(m, o) || !history.ObjectsContradict(v, m, o).IsZero() {
			continue
		}
		applied := o.Facts.Disk.Value.DB.Value.ConsistentIndex
		if log.Continues(applied) && (!found || applied > best.Facts.Disk.Value.DB.Value.ConsistentIndex) {
			best, found = o, true
		}
	}
	if (!found || !shareRequests(m, best)) && walHasAllWrites(m) && !m.HasMismatchedWAL() {
		return m, true
	}
	return best, found
}

// shareRequests reports whether the WAL of one member confirms that of the other.
func shareRequests(a, b view.Member) bool {
	x, y := a.Facts.Disk.Value.Log.Value, b.Facts.Disk.Value.Log.Value
	return x.Confirms(y) || y.Confirms(x)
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
	if !m.WALIntact() {
		return best, false
	}
	log := m.Facts.Disk.Value.Log.Value
	end := shippedLogEnd(v)
	shipped := end != nil && !end.Superseded && v.Lineage.OK && end.ClusterID == v.Lineage.Value.String()
	for _, b := range v.Snapshots() {
		db := b.DB.Value
		if !v.IsIntactSnapshot(b) || db.ConsistentIndex < log.FirstIndex || db.ConsistentIndex >= log.LastIndex {
			continue
		}
		sameTerm := log.TermAt(db.ConsistentIndex) == db.Term
		// Equal terms alone can also occur in another history, so the snapshot must come from this
		// cluster's shipped log or share writes with the WAL. etcd 3.4 stores no term in the db.
		fromOwnShippedLog := shipped && b.Origin.Replayed && sameTerm
		sharesWrites := sharesHistory(v, b.SnapshotFacts, m) && (sameTerm || db.Term == 0)
		fits := fromOwnShippedLog || sharesWrites
		if listsMember(db, m) && fits && db.ConsistentIndex > best.DB.Value.ConsistentIndex {
			best, found = b, true
		}
	}
	return best, found
}

// sharesHistory reports whether a snapshot shares writes with m's WAL, or with a WAL of the same history.
func sharesHistory(v view.Cluster, b cluster.SnapshotFacts, m view.Member) bool {
	return slices.ContainsFunc(v.Members, func(o view.Member) bool {
		own, other := m.Facts.Disk.Value.Log.Value, o.Facts.Disk.Value.Log.Value
		coversBoth := other.LastIndex >= min(b.DB.Value.ConsistentIndex, own.LastIndex) // they may have split after its end
		linked := o.Config.Name == m.Config.Name || coversBoth && shareRequests(m, o)
		return slices.Contains(b.SameHistoryAs, o.Config.Name) && v.SameLineage(o) && linked && !history.Contradicts(m, o)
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
