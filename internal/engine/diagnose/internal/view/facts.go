package view

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// This file reads the facts that are nested in other facts, or spread over the hosts.

// LogOf returns the WAL in a data dir, and whether it could be read.
func LogOf(disk cluster.Known[cluster.DataDir]) (cluster.Log, bool) {
	if d, read := disk.Get(); read {
		return d.Log.Get()
	}
	return cluster.Log{}, false
}

// DBOf returns the db in a data dir, and whether it could be read.
func DBOf(disk cluster.Known[cluster.DataDir]) (cluster.DB, bool) {
	if d, read := disk.Get(); read {
		return d.DB.Get()
	}
	return cluster.DB{}, false
}

// Log returns a member's WAL, and whether it could be read.
func (m Member) Log() (cluster.Log, bool) { return LogOf(m.Facts.Disk) }

// DB returns a member's db, and whether it could be read. It may be damaged nevertheless; see UsableDB.
func (m Member) DB() (cluster.DB, bool) { return DBOf(m.Facts.Disk) }

// Logs returns the WALs of two members, and whether both could be read.
func Logs(a, b Member) (ofA, ofB cluster.Log, read bool) {
	ofA, readA := a.Log()
	ofB, readB := b.Log()
	return ofA, ofB, readA && readB
}

// WALShowsRestore reports whether a member's WAL is known to begin with a restore.
func (m Member) WALShowsRestore() bool {
	log, read := m.Log()
	return read && log.Restored > 0
}

// WALShowsBootstrap reports whether a member's WAL is known to go back to the bootstrap of an empty cluster.
func (m Member) WALShowsBootstrap() bool {
	log, read := m.Log()
	return read && log.FromBootstrap
}

// HasUnreadWAL reports whether a member's WAL may exist, but could not be read.
func (m Member) HasUnreadWAL() bool {
	_, read := m.Log()
	return !read && !m.DirGone() && !m.HasDamage(cluster.DamageWALMissing)
}

// RevisionAtMost is like Revision, but falls back on the WAL if the db cannot be read.
func (m Member) RevisionAtMost() (int64, bool) {
	if revision, known := m.Revision().Get(); known {
		return revision, true
	}
	if log, read := m.Log(); read && log.FromBootstrap {
		return 1 + max(log.Writes, log.RevisionsBeyondDB), true
	}
	return m.Replayed.Revision, m.Replayed.Revision > 0 || m.DirGone()
}

// IsYoung reports whether a member's data is known to have so few revisions that no workload depends on it yet.
func (m Member) IsYoung() bool {
	revision, known := m.RevisionAtMost()
	return known && revision < cluster.YoungClusterLimit
}

// IsLineage reports whether an etcd cluster ID, as a backup records it, is known to be that of the members.
func (v Cluster) IsLineage(id string) bool {
	own, known := v.Lineage.Get()
	return known && id == own.String()
}

// LineageBuiltBySalvor reports whether the members' etcd cluster is known to come from a recovery.
func (v Cluster) LineageBuiltBySalvor() bool {
	id, known := v.Lineage.Get()
	return known && v.BuiltBySalvor(id)
}

// ListedBackups returns the backups that the vault has listed. There may be more; see VaultUnreadable.
func (v Cluster) ListedBackups() []cluster.BackupFacts {
	if backups, listed := v.Facts.Backups.Get(); listed {
		return backups
	}
	return nil
}

// Witness is the record in a witness file that could be read. See cluster.WitnessFacts.
type Witness struct {
	Path     string
	Revision int64
	At       time.Time
	Final    bool
}

// WitnessesOn returns the readable records on a host. One that is unreadable neither shows a loss nor rules one out.
func WitnessesOn(h *cluster.HostFacts) (out []Witness) {
	for _, w := range h.Witnesses {
		if revision, read := w.Revision.Get(); read {
			out = append(out, Witness{w.Path, revision, w.At, w.Final})
		}
	}
	return out
}

// Witnesses returns the readable records on all hosts.
func (v Cluster) Witnesses() (out []Witness) {
	for i := range v.Facts.Hosts {
		out = append(out, WitnessesOn(&v.Facts.Hosts[i])...)
	}
	return out
}

// OwnRevisionIn returns the revision of a snapshot file, if its db could be read and is from this cluster.
func (v Cluster) OwnRevisionIn(s cluster.SnapshotFacts) (int64, bool) {
	db, read := s.DB.Get()
	return db.Revision, read && v.OfThisCluster(db.Members)
}
