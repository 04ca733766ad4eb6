package selection

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// relate returns the evidence that outer contains inner. Evidence of a fork outweighs all other.
func (s *sources) relate(inner, outer *source) choice.Relation {
	r, known := s.relations[[2]*source{inner, outer}]
	if !known {
		r = s.weighEvidence(inner, outer)
		s.relations[[2]*source{inner, outer}] = r
	}
	return r
}

func (s *sources) weighEvidence(inner, outer *source) choice.Relation {
	switch {
	case s.isSameData(inner, outer), s.wasGivenUp(inner, outer):
		return choice.Contained
	case inner.data.IsOtherCluster(outer.data):
		return s.relateOtherCluster(inner, outer)
	case s.serveTogether(inner, outer):
		return choice.Contained
	case s.haveForked(inner, outer):
		return choice.Forked
	}
	byLogs, mayFollow := s.relateLogs(inner, outer), s.mayFollow(outer, inner)
	byObjects := choice.RelateObjects(s.v.Facts.Compared, inner.ownContents, outer.contents, mayFollow)
	isBaseOnly := outer.ownContents == "" // what its base lacks may be in its WAL
	walMayMakeUp := isBaseOnly && byLogs == choice.ByPosition && !byObjects.Covered()
	comparisonFailed := s.couldNotBeRead(inner) || s.couldNotBeRead(outer)
	switch {
	case byLogs == choice.Contained:
		return byLogs
	case byObjects != choice.Unknown && !walMayMakeUp:
		return byObjects
	case byLogs == choice.ByPosition && comparisonFailed:
		return choice.Unknown
	case byLogs == choice.ByPosition && s.wasAttempted(inner), byLogs == choice.ByPosition && !s.isDated(inner, outer):
		return choice.Presumed
	case byLogs == choice.ByPosition:
		return byLogs
	case mayFollow && !(s.wasAttempted(inner) && s.wasAttempted(outer)):
		return choice.Presumed // until the objects are read
	case inner.isBackup() && outer.isBackup() && choice.ClearlyAfter(inner.data.Written, outer.data.Written):
		return choice.Lacking
	}
	return choice.Unknown
}

// isDated reports whether the position of a source whose objects cannot be read counts as proof. Members on
// reverted disks use a term again, so that is so only for a log that was shipped until the members' last write.
func (s *sources) isDated(inner, outer *source) bool {
	if inner.isShippedLog() {
		return !choice.ClearlyAfter(cmp.Or(outer.data.Written, outer.At), inner.At)
	}
	return inner.ownContents != ""
}

// isSameData reports whether outer is made from inner.
func (s *sources) isSameData(inner, outer *source) bool {
	sameBackup := slices.ContainsFunc(inner.vault, func(b *cluster.BackupFacts) bool { return slices.Contains(outer.vault, b) })
	sameFile := inner.SHA256 != "" && inner.SHA256 == outer.SHA256
	sameMember := inner.isMembersData() && outer.isMembersData() && inner.Member == outer.Member
	isBase := outer.Base != nil && inner.Kind == FromSnapshot && *outer.Base == cluster.SnapshotPlace{Host: inner.Host, Path: inner.Path}
	lendsDB := inner.Kind == FromPages && outer.Kind == FromSurvivor && outer.DB == inner.Member && outer.Member != inner.Member
	return sameBackup || sameFile || sameMember || isBase || lendsDB
}

// serveTogether reports whether two sources are members of one serving cluster, with no sign that they differ.
// They are read at different times, so their positions say nothing.
func (s *sources) serveTogether(inner, outer *source) bool {
	if !outer.wal.Linearizable() || !s.v.SameLineage(inner.wal) || !s.v.SameLineage(outer.wal) || !s.conflicts.membersAgree() {
		return false
	}
	if live, responds := inner.wal.Facts.Live.Get(); responds && live.Leader != 0 {
		return true
	}
	return inner.wal.Running() && !inner.wal.HasFatalDamage() && confirms(inner.wal, outer.wal) && !s.haveForked(inner, outer)
}

// wasGivenUp reports whether a restore with a revision bump has ended the history of a stored source.
func (s *sources) wasGivenUp(inner, outer *source) bool {
	mayReachFurther := inner.hasWAL() && !inner.Revision.OK && history.RestoredByHand(s.v)
	mayBeHidden := s.isHiddenByBump(inner, outer) || mayReachFurther
	return inner.Stored() && outer.data.Supersedes(inner.data) && !mayBeHidden
}

// isHiddenByBump reports whether a has a lower revision than b only because of a restore by hand, whose
// loss the operator has not accepted.
func (s *sources) isHiddenByBump(a, b *source) bool {
	return cluster.HiddenByBump(b.data.Revision, a.data.Revision) && history.RestoredByHand(s.v)
}

// relateOtherCluster lets the members' data outweigh a file of another cluster, unless that has more objects.
func (s *sources) relateOtherCluster(inner, outer *source) choice.Relation {
	changes, compared := s.v.Facts.Compared.Between(inner.contents, outer.contents)
	others, _ := s.v.Facts.Compared.Between(outer.contents, inner.contents)
	switch {
	case !inner.Stored() || outer.Stored(), changes.Total() > others.Total():
		return choice.Forked
	case compared:
		return choice.Contained
	case s.wasAttempted(inner), s.isExpected(inner):
		return choice.Unknown
	}
	return choice.Presumed
}

// haveForked reports whether the objects or the logs of two sources contradict each other.
func (s *sources) haveForked(a, b *source) bool {
	if changes, _ := s.v.Facts.Compared.Between(a.ownContents, b.contents); changes.Forked {
		return true
	}
	if changes, _ := s.v.Facts.Compared.Between(a.contents, b.ownContents); changes.Forked {
		return true
	}
	if a.hasWAL() && b.hasWAL() && !otherClusterID(a, b) {
		return history.Contradicts(a.wal, b.wal)
	}
	return s.dbContradictsWAL(a, b) || s.dbContradictsWAL(b, a)
}

// sameClusterID reports whether two WALs are known to be from one etcd cluster.
func sameClusterID(a, b *source) bool {
	x, knownA := a.wal.ClusterID()
	y, knownB := b.wal.ClusterID()
	return knownA && knownB && x == y
}

// otherClusterID reports whether two WALs are known to be from different etcd clusters.
func otherClusterID(a, b *source) bool {
	x, knownA := a.wal.ClusterID()
	y, knownB := b.wal.ClusterID()
	return knownA && knownB && x != y
}

// dbContradictsWAL reports whether the last entry of a source without a WAL cannot be from the history of
// another's WAL. A restored WAL is skipped, because it counts entries and terms from the start.
func (s *sources) dbContradictsWAL(x, other *source) bool {
	db, committed := x.db, other.wal.CommittedUpTo()
	if x.Kind == FromPages && x.Member == other.Member && other.wal.HasMismatchedWAL() {
		return true
	}
	log, read := other.wal.Log()
	if !read || !s.sharesIndexes(x, other) || log.Restored > 0 || db.Term == 0 {
		return false
	}
	term := log.TermAt(db.ConsistentIndex)
	switch {
	case term == db.Term: // only a comparison of the data can show a fork
		return slices.Contains(s.v.SnapshotFiles[x.ID].ForkedFromLogs, other.Member)
	case db.ConsistentIndex <= committed: // the WAL has committed that index in another term
		return term > 0 || db.Term > log.LastTerm
	}
	// Terms never decrease. A WAL that has lost its beginning may still follow a restore.
	return log.FromBootstrap && log.TermAt(committed) > db.Term
}

// sharesIndexes reports whether a source without a WAL is from the etcd cluster of another's WAL.
func (s *sources) sharesIndexes(x, other *source) bool {
	if x.hasWAL() || !other.hasWAL() {
		return false
	}
	if x.Kind == FromVault {
		id, known := other.wal.ClusterID()
		return known && !x.vault[0].Untrusted && !x.vault[0].Superseded && x.vault[0].ClusterID == id.String()
	}
	return listsMember(x.db, other.wal)
}

// relateLogs looks for inner's entries in outer's WAL, or for the writes of inner's WAL in a snapshot.
func (s *sources) relateLogs(inner, outer *source) choice.Relation {
	switch {
	case s.mayDiffer(inner, outer):
	case inner.hasWAL() && outer.hasWAL():
		return s.relateWALs(inner, outer)
	case inner.hasWAL() && s.sharesWrites(outer, inner):
		if outer.db.ConsistentIndex >= inner.wal.Position().Index {
			return choice.Contained
		}
	case s.sharesIndexes(inner, outer) && inner.db.ConsistentIndex <= outer.wal.Position().Index:
		if s.sharesWrites(inner, outer) {
			return choice.Contained
		}
		if hasEntry(outer, view.Position{Term: inner.db.Term, Index: inner.db.ConsistentIndex}) && outer.data.FitsAfter(inner.data) {
			return choice.ByPosition
		}
	}
	return choice.Unknown
}

// mayDiffer reports whether two members may have applied one log to different data.
func (s *sources) mayDiffer(a, b *source) bool {
	return a.wal.Running() && b.wal.Running() && !s.conflicts.membersAgree()
}

// relateWALs applies raft's rule. Entries that inner has not committed do not count if outer ends in a later
// term, or stands for a quorum, because no write was acknowledged without a quorum.
func (s *sources) relateWALs(inner, outer *source) choice.Relation {
	log, read := inner.wal.Log()
	if !read {
		return choice.Unknown
	}
	end, committed := inner.wal.Position(), inner.wal.CommittedUpTo()
	membersOutweighCopy := inner.Stored() && !outer.Stored() && s.coversEveryQuorum(outer)
	standsForQuorum := outer.Kind == FromQuorum || outer.Kind == FromDisks || membersOutweighCopy
	outranks := !outer.wal.Position().Less(end) || standsForQuorum
	// A db that is ahead of its WAL has applied entries of which that WAL shows nothing.
	endsInWAL := end.Index <= log.LastIndex
	confirmed := confirms(outer.wal, inner.wal) && endsInWAL
	hasCommitted := confirmed || hasEntry(outer, view.Position{Term: log.TermAt(committed), Index: committed})
	lacksOnlyUncommitted := outranks && endsInWAL && hasCommitted
	hasWrites := hasEntry(outer, end) || lacksOnlyUncommitted
	switch {
	case !hasWrites || !sameClusterID(inner, outer), hasAppliedMore(inner, outer):
		return choice.Unknown
	case confirmed:
		return choice.Contained
	}
	return choice.ByPosition
}

// hasAppliedMore reports whether the db of a has a higher revision than b can reach, whatever their logs say.
func hasAppliedMore(a, b *source) bool {
	db, read := a.wal.DB()
	reach, exact := b.Revision.Get()
	return read && exact && a.wal.UsableDB() && !a.wal.HasMismatchedWAL() && db.Revision > reach
}

// hasEntry reports whether a source's WAL has an entry. One leader has written all entries of a term, so
// a WAL that ends in that term has it too, unless it records another term for that index.
func hasEntry(x *source, p view.Position) bool {
	log, read := x.wal.Log()
	if !read {
		return false
	}
	end := x.wal.Position()
	if live, responds := x.wal.Facts.Live.Get(); responds && x.wal.Linearizable() && live.Term == end.Term { // it has grown since it was read
		end.Index = max(end.Index, live.Index)
	}
	inRange := p.Term > 0 && p.Index > 0 && !log.StartsAfter(p.Index) && p.Index <= end.Index
	return inRange && cmp.Or(log.TermAt(p.Index), end.Term) == p.Term
}

// sharesWrites reports whether a snapshot has writes of a member's WAL, or of a WAL of the same history.
func (s *sources) sharesWrites(snapshot, member *source) bool {
	return member.isMembersData() && sharesHistory(s.v, s.v.SnapshotFiles[snapshot.ID], member.wal)
}

// mayFollow reports whether the positions, revisions and times of two sources fit one history.
func (s *sources) mayFollow(later, earlier *source) bool {
	from, to, data := earlier.end(), later.end(), later.data
	bothAreMembers := earlier.isMembersData() && later.isMembersData()
	backupAfterMembers := later.Kind == FromVault && !earlier.Stored()
	// Between two backups, the members' etcd cluster ID says nothing.
	etcdIDCounts := earlier.Kind == FromVault && (!later.Stored() || earlier.isShippedLog())
	switch {
	case later.NeedsPageRecovery, s.isHiddenByBump(earlier, later), s.mayDiffer(earlier, later):
		return false
	case earlier.Integrity == Unusable || earlier.NeedsPageRecovery:
		return data.FitsAfter(earlier.data) && !earlier.wal.HasMismatchedWAL() // its revision is unknown
	case bothAreMembers && sameClusterID(earlier, later):
		outranks := !to.Less(from) || earlier.wal.State == cluster.StateReverted // its later term has added no write
		return outranks && to.Index >= earlier.wal.CommittedUpTo() && !hasAppliedMore(earlier, later)
	case backupAfterMembers && s.isOfOtherEtcd(later), backupAfterMembers && later.vault[0].Untrusted:
		return false
	case later.isShippedLog() && s.sharesIndexes(later, earlier):
		return !data.IsOtherCluster(earlier.data) && from.Less(to)
	case etcdIDCounts && s.isOfOtherEtcd(earlier):
		hasPassed := earlier.data.Exact && data.Revision >= earlier.data.Revision
		isSettled := hasPassed || !s.mayBeLeftBehind(earlier)
		return isSettled && !choice.ClearlyAfter(earlier.At, later.At)
	}
	data.Written = s.lastWritten(later, earlier)
	if earlier.hasWAL() && !earlier.Revision.OK && later.Kind == FromVault && choice.ClearlyAfter(earlier.At, later.At) {
		return false // the backup may lie between its base and the end of its WAL
	}
	mayBeRestoredFromIt := later.wal.WALShowsRestore() && !earlier.hasWAL() && !earlier.isShippedLog()
	if mayBeRestoredFromIt || bothAreMembers {
		data.Index = 0 // they count their entries separately
	}
	return data.MayFollow(earlier.data)
}

// lastWritten returns when later was last written, for a comparison with earlier. That is usually its newest Lease.
// A WAL or a shipped log has its own time, because etcd keeps running while Kubernetes is down and renews no Lease.
func (s *sources) lastWritten(later, earlier *source) time.Time {
	end, byLeases := later.logEnd(), later.data.Written
	switch {
	case later.hasWAL() && !byLeases.IsZero() && later.At.After(byLeases):
		return later.At
	case end != nil && earlier.Kind == FromVault && earlier.vault[0].ClusterID == end.ClusterID && hasReliableTime(s.v, *end):
		return end.Created
	}
	return byLeases
}

// isOfOtherEtcd reports whether a restore lies between a backup and the members' data.
func (s *sources) isOfOtherEtcd(backup *source) bool {
	id := backup.vault[0].ClusterID
	hasOtherID := s.v.Lineage.OK && id != "" && !s.v.IsLineage(id)
	return backup.vault[0].Superseded || hasOtherID
}

// mayBeLeftBehind reports whether a backup of an earlier etcd cluster may hold writes that the operator has not given up.
func (s *sources) mayBeLeftBehind(backup *source) bool {
	accepted := backup.vault[0].Superseded || s.v.LineageBuiltBySalvor()
	return !accepted && (backup.data.Cluster != "" || history.RestoredByHand(s.v))
}

// end returns the last raft entry of a source. Either part is 0 if it is unknown.
func (x *source) end() view.Position { return view.Position{Term: x.data.Term, Index: x.data.Index} }

// listsMember reports whether a db's member list contains the member ID on m's disk.
func listsMember(db cluster.DB, m view.Member) bool {
	disk, read := m.Facts.Disk.Get()
	id, known := disk.MemberID.Get()
	return read && known && slices.ContainsFunc(db.Members, func(e cluster.MemberEntry) bool { return e.ID == id })
}
