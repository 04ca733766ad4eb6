package selection

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// source is a candidate with what is known about its history.
type source struct {
	Candidate
	data choice.Copy
	// wal is the member or the copied data dir whose WAL ends the data. It is zero if no WAL does.
	wal view.Member
	// db describes the db of a source that has no WAL.
	db cluster.DB
	// vault has the vault's entries for a backup, or for a file that was made from one.
	vault []*cluster.BackupFacts
	// ownContents is the name under which its objects are compared, or "" if they cannot be read without files
	// from another host or the vault. contents is the same, or names a base that has some of its objects.
	ownContents, contents string
	// competes is true if the source takes part in the choice.
	competes bool
	// outlived is true if it does not, because the cluster has long gone on without it.
	outlived bool
}

// sources holds the copies of the data for one selection. It implements choice.Evidence.
type sources struct {
	v         view.Cluster
	conflicts Conflicts
	// conflicting is the result of Conflicting.
	conflicting bool
	// relations caches relate.
	relations map[[2]*source]choice.Relation
	// all is in order of preference, and contenders are those of them that compete.
	all, contenders []*source
}

// newSources lists the serving quorum or the unmodified disks, the members' data, and the stored sources.
func newSources(v view.Cluster, conflicts Conflicts) *sources {
	s, backups := &sources{v: v, conflicts: conflicts, conflicting: Conflicting(v, conflicts), relations: map[[2]*source]choice.Relation{}}, backupsBySource(v)
	for _, c := range slices.Concat(inPlace(v), memberCandidates(v, conflicts), StoredCandidates(v), remains(v)) {
		s.all = append(s.all, s.describe(c, backups[c.ID]))
	}
	fetched := s.fetchedBackups()
	for _, x := range s.all {
		hasFile := x.Kind == FromVault && fetched[x.vault[0]]
		if x.competes = s.mayCompete(x) && !hasFile; x.competes {
			s.contenders = append(s.contenders, x)
		}
	}
	return s
}

// describe adds the evidence to a candidate.
func (s *sources) describe(c Candidate, vault []*cluster.BackupFacts) *source {
	v := s.v
	base, data := ContentsOf(v, c)
	x := &source{Candidate: c, vault: vault, data: choice.Copy{Revision: c.Reached(), Backup: c.isBackup(), Unverified: c.NeedsPageRecovery}}
	x.ownContents, x.contents = comparedAs(v, c)
	objects, hasObjects := data.Get()
	if hasObjects {
		x.data.Cluster, x.data.Written = objects.System, objects.Renewed
	}
	switch db, hasDB := base.Get(); c.Kind {
	case FromQuorum, FromDisks, FromSurvivor:
		x.describeMember(v.Member(c.Member))
	case FromCopy:
		if f, _ := v.Facts.Copy(c.Host, c.Path); f.WAL() != "" {
			x.wal = view.Member{Config: cluster.Member{Name: c.ID}, Facts: cluster.MemberFacts{Disk: f.Disk}}
		} else if hasDB {
			x.db = db
		}
	case FromVault:
		x.db = cluster.DB{Term: c.LastTerm, ConsistentIndex: c.LastIndex}
	case FromSnapshot, FromPages:
		if hasDB {
			x.db = db
		}
		if hasObjects && objects.Objects > 0 {
			x.data.Cluster = choice.ClusterOf(objects.System, x.db.Revision)
		}
		m := v.Member(c.Member)
		isInDoubt := c.Kind == FromPages && (m.HasMismatchedWAL() || m.HasUnreadWAL()) // the WAL beside it may have more
		x.data.Unverified = x.data.Unverified || lacksChecksum(v, c) || isInDoubt
	}
	x.data.Term, x.data.Index = cmp.Or(c.LastTerm, x.db.Term), cmp.Or(c.LastIndex, x.db.ConsistentIndex)
	x.data.Exact = c.Revision.OK && !x.wal.Running() // a running member's revision and index are read at different times
	for _, b := range vault {
		x.data.Cluster = cmp.Or(x.data.Cluster, b.KubeSystemUID)
		if x.data.Written.IsZero() && hasReliableTime(v, *b) {
			x.data.Written = b.Created
		}
	}
	if m, _ := v.Facts.Compared.Measured(x.ownContents); m.Revision > 0 {
		x.data.Cluster = choice.ClusterOf(m.KubeSystemUID, m.Revision)
	}
	return x
}

// describeMember adds the evidence of the member whose WAL ends the data.
func (x *source) describeMember(m view.Member) {
	x.wal = m
	uid, _ := view.DataUID(m)
	x.data.Cluster = cmp.Or(uid, x.data.Cluster)
	switch objects, read := m.Facts.Hazards.Get(); {
	case m.WALShowsRestore():
		x.data.Written = x.At // a restored db keeps the backup's Leases until Kubernetes runs again
	case read && x.Kind != FromSurvivor:
		x.data.Written = objects.Renewed
	}
}

// mayCompete reports whether a source takes part in the choice.
func (s *sources) mayCompete(x *source) bool {
	v, m := s.v, s.v.Member(x.Member)
	switch {
	case x.Integrity == Unusable, x.isSuperseded():
		return false
	case x.Kind == FromQuorum:
		return !s.conflicts.InProcess && s.conflicts.membersAgree() // it stands for its members only if they agree
	case x.Stored():
		return !v.QuorumServing || s.conflicting // the rules notice a file that is ahead of a quorum
	case x.NeedsPageRecovery:
		return s.outweighsBackups(x)
	case x.Kind == FromSurvivor && v.IsForeign(m):
		return s.conflicting || s.isOtherHistory(x)
	}
	return true
}

// fetchedBackups returns the backups in the vault for which a usable file stands.
func (s *sources) fetchedBackups() map[*cluster.BackupFacts]bool {
	fetched := map[*cluster.BackupFacts]bool{}
	for _, x := range s.all {
		for _, b := range x.vault {
			if x.Kind == FromSnapshot && x.Integrity != Unusable {
				fetched[b] = true
			}
		}
	}
	return fetched
}

// isExpected reports whether a source holds the cluster that the vault or the configuration names.
func (s *sources) isExpected(x *source) bool {
	return x.data.Cluster != "" && x.data.Cluster == s.v.Facts.ExpectedIdentity().KubeSystemUID
}

// isOtherHistory reports whether a member with another etcd cluster ID may hold data of this Kubernetes
// cluster that the operator has not given up.
func (s *sources) isOtherHistory(x *source) bool {
	v := s.v
	if v.LineageBuiltBySalvor() || x.wal.Separate {
		return false
	}
	sameCluster := x.data.Cluster != "" && x.data.Cluster == FoundIdentity(v.Facts).KubeSystemUID
	log, read := x.wal.Log()
	mayHaveWrites := !read || log.Writes > 0
	// An unusable member cannot be replayed to read its identity.
	mayBeLeftOut := history.RestoredByHand(v) || x.Integrity == Unusable
	unidentified := x.data.Cluster == "" && mayHaveWrites && mayBeLeftOut
	return sameCluster || unidentified
}

// mayAdvance reports whether a source's member may still apply writes. One that hangs at its start applies none.
func (x *source) mayAdvance() bool { return x.wal.Running() && x.wal.State != cluster.StateStuck }

func (x *source) hasWAL() bool {
	_, read := x.wal.Log()
	return read
}

// logEnd returns the end of the shipped log if the source is that end, or was replayed up to it.
func (x *source) logEnd() *cluster.BackupFacts {
	if i := slices.IndexFunc(x.vault, (*cluster.BackupFacts).IsLogEnd); i >= 0 {
		return x.vault[i]
	}
	return nil
}

// isSuperseded reports whether a restore has ended the timeline of a backup in the vault.
func (x *source) isSuperseded() bool {
	return x.Kind == FromVault && x.vault[0].Superseded && !x.isShippedLog()
}

func (s *sources) find(match func(*source) bool) *source {
	if i := slices.IndexFunc(s.all, match); i >= 0 {
		return s.all[i]
	}
	return nil
}

// Relate implements choice.Evidence.
func (s *sources) Relate(inner, outer int) choice.Relation {
	return s.relate(s.contenders[inner], s.contenders[outer])
}

// Lead implements choice.Evidence.
func (s *sources) Lead(i, j int) (int64, bool) {
	a, b := s.contenders[i], s.contenders[j]
	changes, compared := s.v.Facts.Compared.Between(a.contents, b.contents)
	lead := s.v.Facts.Compared.Lead(a.contents, b.contents)
	// Without a sign of a fork, objects that only the earlier copy has were more likely deleted since.
	mayBeOneHistory := !changes.Forked && !s.conflicting && (s.mayFollow(a, b) || s.mayFollow(b, a))
	switch {
	case lead != 0 && !mayBeOneHistory:
		return lead, true
	case !compared && a.data.IsOtherCluster(b.data) && s.isExpected(a):
		return 1, false
	case !compared && a.data.IsOtherCluster(b.data) && s.isExpected(b):
		return -1, false
	case !a.Stored() && !b.Stored():
		return int64(compareMemberWrites(s.v, a.Candidate, b.Candidate)), compared
	case s.isHiddenByBump(a, b):
		return 1, compared
	case s.isHiddenByBump(b, a):
		return -1, compared
	}
	return 0, compared
}
