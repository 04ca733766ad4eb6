package selection

import (
	"slices"

	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// kinship is how the history of one copy of the data relates to another's.
type kinship int

const (
	// unknown means that nothing shows whether the first has writes that the second lacks.
	unknown kinship = iota
	// same means that they have one history, and the first has no write that the second lacks.
	same
	// ahead means that the first continues the second.
	ahead
	// forked means that each has writes that the other lacks.
	forked
	// foreign means that they are from different Kubernetes clusters.
	foreign
)

// relation is how one copy relates to another.
type relation struct {
	kinship
	// newer is true if the first comes before the second, whatever their ranks. That can also be so in a fork.
	newer bool
}

// relate returns how a relates to b. Each pair is computed once.
func (s *sources) relate(a, b Candidate) relation {
	key := [2]string{a.ID, b.ID}
	r, known := s.relations[key]
	if !known {
		r = s.compare(a, b)
		s.relations[key] = r
	}
	return r
}

// compare is relate without the cache, for a candidate whose revision the caller has changed.
func (s *sources) compare(a, b Candidate) (r relation) {
	switch {
	case leaseTimeOf(s.v, a).differsInCluster(leaseTimeOf(s.v, b)):
		r.kinship = foreign
	case a.Kind == FromPages:
		r = relateDB(s.v, a, b)
	case a.Kind == FromSurvivor && b.isOnMemberDisks():
		r = relateMembers(s.v, a, b)
	case a.isBackup() && b.isOnMemberDisks():
		r = s.relateToMember(a, b)
	case a.isBackup() && b.isBackup():
		r = relateBackups(s.v, a, b)
	}
	return r
}

// relateMembers compares the WALs of two members.
func relateMembers(v view.Cluster, a, b Candidate) relation {
	switch {
	case history.Contradicts(v.Member(a.Member), v.Member(b.Member)):
		return relation{kinship: forked}
	case b.position().Less(a.position()):
		return relation{kinship: ahead}
	}
	return relation{kinship: same}
}

// relateToMember compares a snapshot, a backup or the shipped log with a member's data. A file that was
// fetched or replayed from the vault also has the evidence of its backup.
func (s *sources) relateToMember(a, member Candidate) (r relation) {
	v, isForked, isAhead := s.v, false, false
	for _, b := range s.backups[a.ID] {
		if history.IsOwnBackup(v, *b) && backupIsNewer(v, *b, member) {
			r.newer = true
		}
		if b.IsLogEnd() {
			isForked, isAhead = forkedFromShipped(v, member), behindShipped(v, member)
		}
	}
	if a.Kind == FromSnapshot {
		file := view.Snapshot{Host: a.Host, SnapshotFacts: v.SnapshotFiles[a.ID]}
		if !v.IsIntactSnapshot(file) {
			return relation{kinship: unknown}
		}
		// The vault dates the file, but only the file has the exact revision.
		datedByVault := r.newer && passes(v, file.DB.Value.Revision, true, member)
		r.newer = datedByVault || snapshotIsNewer(v, file, member) && snapshotPasses(v, file, member)
		contradicted := !file.Stray && slices.ContainsFunc(v.Members, func(m view.Member) bool {
			return forkedFrom(v, file, m) && !history.Contradicts(m, v.Member(member.Member))
		})
		isForked = isForked || contradicted
	}
	switch {
	case isForked:
		r.kinship = forked
	case isAhead || r.newer:
		r.kinship = ahead
	}
	return r
}

// relateBackups compares two backups. More recent data with a lower revision follows a restore.
func relateBackups(v view.Cluster, a, b Candidate) relation {
	switch {
	case !leaseTimeOf(v, a).after(leaseTimeOf(v, b)):
		return relation{kinship: unknown}
	case a.Revision.Value < b.Revision.Value:
		return relation{forked, true}
	}
	return relation{ahead, true}
}

// relateDB compares a db that has lost its WAL with another source.
func relateDB(v view.Cluster, db, other Candidate) relation {
	isSurvivor, contents := other.Kind == FromSurvivor, v.Member(db.Member).Facts.Disk.Value.DB.Value
	switch {
	case db.NeedsPageRecovery || !dbPasses(v, contents, other):
		return relation{kinship: unknown}
	case isSurvivor && !dbMatchesWAL(contents, v.Member(other.Member)):
		return relation{kinship: forked}
	case isSurvivor && db.LastIndex <= other.LastIndex:
		return relation{kinship: same} // the survivor's lower revision was read from its damaged db
	case isFromOtherHistory(v, db, other):
		return relation{kinship: forked}
	}
	return relation{ahead, true}
}

// forkedFrom reports whether a snapshot and a member's WAL cannot come from one history. Restored
// WALs and other clusters are skipped, because they count entries and terms from the start.
func forkedFrom(v view.Cluster, b view.Snapshot, m view.Member) bool {
	db, log := b.DB.Value, m.Facts.Disk.Value.Log.Value
	otherCluster := leaseTime{kubeSystemUID: m.Facts.Hazards.Value.System}.differsInCluster(leaseTime{kubeSystemUID: b.Hazards.Value.System})
	if !v.SameLineage(m) || otherCluster || log.Restored > 0 || !listsMember(db, m) || db.Term == 0 {
		return false
	}
	term := log.TermAt(db.ConsistentIndex)
	switch {
	case term == db.Term: // only a comparison of the data can show a fork
		return slices.Contains(b.ForkedFromLogs, m.Config.Name)
	case db.ConsistentIndex <= m.CommittedUpTo(): // the WAL has committed that index in another term
		return term > 0
	}
	// Terms never decrease. A WAL that has lost its beginning may still follow a restore.
	return log.FromBootstrap && log.TermAt(m.CommittedUpTo()) > db.Term
}
