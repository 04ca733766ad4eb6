package view

import (
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// DirGone reports whether a member's data dir is known to be missing or empty.
func (m Member) DirGone() bool {
	d := m.Facts.Disk
	return d.OK && (d.Value.State != cluster.DirData || m.HasOnlyBlankDB())
}

// HasOnlyBlankDB reports whether a data dir holds only what etcd leaves when it fails to start on
// an empty directory. Such a data dir counts as empty, not as damaged. That also holds while a
// supervisor keeps restarting the member, unless it may have joined since the directory was read.
func (m Member) HasOnlyBlankDB() bool {
	d := m.Facts.Disk.Value
	// etcd listens before it fails to start, so a crash loop also resets connections.
	mayHaveJoined := m.mayServeUnobserved() && (m.badClientTLS || m.Facts.Live.Reason != cluster.ReasonRejected)
	return m.neverWritten() && !mayHaveJoined && !d.ClusterID.OK && len(d.DB.Value.Members) == 0 && m.HasDamage(cluster.DamageWALMissing)
}

// HasFatalDamage reports whether a data dir is so damaged that etcd cannot start from it.
func (m Member) HasFatalDamage() bool {
	if !m.Facts.Disk.OK || m.Facts.Disk.Value.State != cluster.DirData {
		return false
	}
	for _, d := range m.Facts.Disk.Value.Damage {
		if d.Kind == cluster.DamageOldMembers && m.readsV2Members() {
			continue
		}
		if d.Kind != cluster.DamageTornTail {
			return true
		}
	}
	return m.DBOlderThanWAL()
}

// WALBehindDB reports whether a db has applied entries that its WAL lacks. etcd
// starts on such a data dir and hangs, so a restart does not help.
func (m Member) WALBehindDB() bool {
	return m.Facts.Disk.Value.DB.Value.ConsistentIndex > 0 && m.HasDamage(cluster.DamageBehind, cluster.DamageWALMissing)
}

// readsV2Members reports whether the member's etcd reads its member list from the v2 store instead
// of the db, as versions up to 3.5 do
// (server/etcdserver/api/membership/cluster.go, Recover).
func (m Member) readsV2Members() bool {
	n, ok := ParseVersion(m.Facts.Process.Value.Version)
	return ok && n.Major == 3 && n.Minor <= 5
}

// DBOlderThanWAL reports whether a db ends before the snapshot record at which its WAL starts.
// etcd refuses to start from such a data dir.
func (m Member) DBOlderThanWAL() bool {
	d := m.Facts.Disk.Value
	return d.Log.OK && d.DB.OK && !m.Facts.Live.OK && d.DB.Value.ConsistentIndex < d.Log.Value.SnapshotIndex
}

// Unmounted reports whether a member's data or WAL appears to be missing because a volume that the
// host is configured to mount there is not mounted.
func (m Member) Unmounted() bool {
	f := m.Facts.Mount
	if f.OK && f.Value.ExpectedFor != "" { // the volume is for a separate WAL dir
		return m.HasDamage(cluster.DamageWALMissing)
	}
	dbGone := !m.Facts.Live.OK && m.HasDamage(cluster.DamageDBMissing) // the WAL is on another volume
	return f.OK && f.Value.Expected != "" && (m.DirGone() || m.neverWritten() || dbGone)
}

// neverWritten reports whether a member does not respond and its db was never written to. etcd leaves
// such a db when it starts on an empty directory.
func (m Member) neverWritten() bool {
	d := m.Facts.Disk.Value
	return m.Facts.Disk.OK && !m.Facts.Live.OK && d.State == cluster.DirData && d.DB.OK && d.DB.Value.Blank()
}

// JoinedWithoutData reports whether a member has created its WAL, but never received an entry. etcd
// leaves such a data dir when it starts on an empty one, obtains a cluster ID, and then crashes.
func (m Member) JoinedWithoutData() bool {
	d := m.Facts.Disk.Value
	noEntry := d.Log.Value.LastIndex == 0 || m.bootstrappedAlone()
	return m.neverWritten() && d.Log.OK && d.Log.Value.Intact && noEntry && d.Received == ""
}

// bootstrappedAlone reports whether a member's WAL has only the entry with which it founded a cluster of one.
// The first member of a cluster leaves such a WAL after losing its data: it gets its old IDs again, and panics
// at the first heartbeat from the old leader.
func (m Member) bootstrappedAlone() bool {
	log := m.Facts.Disk.Value.Log.Value
	return log.LastIndex == 1 && log.LastTerm == 1
}

// HasData reports whether a member's data dir is known to hold files that may be worth recovering.
func (m Member) HasData() bool {
	return m.Facts.Disk.OK && m.Facts.Disk.Value.State == cluster.DirData && !m.JoinedWithoutData()
}

// mayBeUnmounted reports whether a member's data is missing on a host whose mounts could not be read.
func (m Member) mayBeUnmounted() bool {
	return (m.DirGone() || m.JoinedWithoutData()) && !m.Facts.Mount.OK && m.Facts.Mount.Why != ""
}

// UsableDB reports whether a member's db is fully readable. The db of a running member is locked,
// and counts as usable if the member responds.
func (m Member) UsableDB() bool {
	d := m.Facts.Disk
	if !d.OK || !d.Value.DB.OK && !m.Facts.Live.OK {
		return false
	}
	return !slices.ContainsFunc(d.Value.Damage, AffectsDB)
}

// HasUnreadDB reports whether a member's db exists but could not be read, because of a timeout or
// missing permissions. That does not count as damage.
func (m Member) HasUnreadDB() bool {
	d := m.Facts.Disk
	return d.OK && d.Value.State == cluster.DirData && !d.Value.DB.OK && !slices.ContainsFunc(d.Value.Damage, AffectsDB)
}

// AffectsDB reports whether damage makes the db unreadable.
func AffectsDB(d cluster.Damage) bool {
	return d.Kind == cluster.DamageDB || d.Kind == cluster.DamageDBMissing || d.Kind == cluster.DamageDBTruncated
}

// WALIntact reports whether a member's WAL has entries of the cluster, and can be read to its end.
func (m Member) WALIntact() bool {
	d := m.Facts.Disk
	return d.OK && d.Value.Log.OK && d.Value.Log.Value.Intact && d.Value.Log.Value.LastIndex > 0 && !m.JoinedWithoutData()
}

// HasIncompleteWAL reports whether a member, as the leader, may send an incomplete raft log.
func (m Member) HasIncompleteWAL() bool { return m.Facts.Disk.Value.Log.Value.Incomplete }

// JustRestored reports whether a member was restored and has not appended any entry since.
func (m Member) JustRestored() bool {
	d := m.Facts.Disk
	return d.OK && d.Value.DB.OK && d.Value.Log.OK && d.Value.Log.Value.Restored > 0 && d.Value.Log.Value.LastIndex == d.Value.Log.Value.Restored
}

// Revision returns the revision that a member's db and WAL lead to. It is an upper bound, because
// entries beyond the db can be transactions that changed nothing.
func (m Member) Revision() cluster.Known[int64] {
	out := cluster.Unknown[int64]("the db cannot be read")
	if m.Facts.Live.OK {
		out = cluster.Is(m.Facts.Live.Value.Revision)
	}
	if d := m.Facts.Disk; d.OK && d.Value.DB.OK {
		rev := d.Value.DB.Value.Revision
		if d.Value.Log.OK {
			rev += d.Value.Log.Value.RevisionsBeyondDB
		}
		out = cluster.Is(max(out.Value, rev))
	}
	return out
}

// Position identifies an entry in the raft log. Positions are ordered by term, then by index.
type Position struct{ Term, Index uint64 }

// Less reports whether p comes before o.
func (p Position) Less(o Position) bool {
	return p.Term < o.Term || p.Term == o.Term && p.Index < o.Index
}

// Position returns the end of a member's WAL. If the WAL is damaged only in a part that the db
// has already applied, it returns the position that the db and the rest of the WAL reach together.
func (m Member) Position() Position {
	d := m.Facts.Disk
	if !d.OK || !d.Value.Log.OK {
		if m.UsableDB() && d.Value.DB.OK {
			return Position{d.Value.DB.Value.Term, d.Value.DB.Value.ConsistentIndex}
		}
		return Position{}
	}
	log := d.Value.Log.Value
	p := Position{log.LastTerm, log.LastIndex}
	if reach := (Position{log.ReachTerm, log.ReachIndex}); m.UsableDB() && p.Less(reach) {
		p = reach
	}
	return p
}

// Version is an etcd version.
type Version struct{ Major, Minor, Patch int }

// ParseVersion parses a version such as "v3.5.9-rc.1".
func ParseVersion(s string) (Version, bool) {
	var numbers [3]int
	parts := strings.SplitN(strings.TrimPrefix(s, "v"), ".", 3)
	if len(parts) != 3 {
		return Version{}, false
	}
	for i, p := range parts {
		n, err := strconv.Atoi(strings.SplitN(p, "-", 2)[0])
		if err != nil {
			return Version{}, false
		}
		numbers[i] = n
	}
	return Version{numbers[0], numbers[1], numbers[2]}, true
}

// HasMismatchedWAL reports whether a member's db and WAL come from different histories.
func (m Member) HasMismatchedWAL() bool { return m.HasDamage(cluster.DamageOtherLog) }

// CommittedUpTo returns the last index in a member's WAL that the member knows to be committed.
func (m Member) CommittedUpTo() uint64 {
	d := m.Facts.Disk.Value
	if !m.Facts.Disk.OK || !d.Log.OK {
		return 0
	}
	index := max(d.Log.Value.Commit, d.Log.Value.SnapshotIndex)
	if !m.Running() && d.DB.OK && m.UsableDB() && !m.HasMismatchedWAL() {
		index = max(index, d.DB.Value.ConsistentIndex)
	}
	return min(index, d.Log.Value.LastIndex)
}

// HasDamage reports whether a member's data dir has any of the given kinds of damage.
func (m Member) HasDamage(kinds ...cluster.DamageKind) bool {
	return slices.ContainsFunc(m.Facts.Disk.Value.Damage, func(d cluster.Damage) bool { return slices.Contains(kinds, d.Kind) })
}
