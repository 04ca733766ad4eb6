package cluster

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DataDir is what can be read from a member's files, whether or not the member is running.
type DataDir struct {
	Path   string `json:"path"`
	WALDir string `json:"walDir"`
	// State distinguishes a data dir from a missing directory, an empty one and one with unrelated
	// files.
	State DirState `json:"state"`
	// ClusterID and MemberID come from the WAL's metadata record.
	ClusterID Known[ID]  `json:"clusterID"`
	MemberID  Known[ID]  `json:"memberID"`
	Log       Known[Log] `json:"log"`
	DB        Known[DB]  `json:"db"`
	// Received is the path of a db sent by the leader, which etcd would use instead of member/snap/db at
	// its next start. If it is set, DB describes that file.
	Received string `json:"received,omitempty"`
	// Damage lists every defect, with file and offset.
	Damage []Damage `json:"damage,omitempty"`
	// SnapDirLost is true if the db is missing together with the raft snapshots beside it.
	SnapDirLost bool `json:"snapDirLost,omitempty"`
	// MountPoint is true when the data dir is the root of a file system and
	// can therefore not be renamed.
	MountPoint bool `json:"mountPoint,omitempty"`
	// Link is the target of Path if Path is a symlink to a directory. Renaming the link would put the
	// new data on a different disk.
	Link string `json:"link,omitempty"`
	// WALFixed is true if the member has a separate WAL directory that is a mount point or a symlink,
	// and therefore cannot be replaced by a rename.
	WALFixed bool `json:"walFixed,omitempty"`
	// Barred describes which files etcd's user cannot access, and why, based on owners and modes. It is
	// empty if there is no problem or the user is unknown.
	Barred string `json:"barred,omitempty"`
	// BarredText is Barred as a translatable message. It can be absent even if Barred is set.
	BarredText i18n.Text `json:"barredText,omitzero"`
	// Modified is the newest modification time of the db and the WAL.
	Modified time.Time `json:"modified,omitzero"`
	// Bytes is the size of everything below Path (and WALDir).
	Bytes int64 `json:"bytes"`
}

// ExplainBarred returns Barred, for printing.
func (d DataDir) ExplainBarred() i18n.Text { return i18n.Recorded(d.Barred, d.BarredText) }

// DirState classifies what is at a data dir's path.
type DirState string

// The states of a data dir.
const (
	DirAbsent  DirState = "absent"  // the path does not exist
	DirEmpty   DirState = "empty"   // a directory without files
	DirData    DirState = "data"    // etcd data
	DirForeign DirState = "foreign" // files, but no etcd data
)

// Log describes a member's write-ahead log (WAL), which stores its raft entries.
type Log struct {
	Segments []Segment `json:"segments"`
	// Term, Vote and Commit are the last HardState that was written.
	Term   uint64 `json:"term"`
	Vote   ID     `json:"vote"`
	Commit uint64 `json:"commit"`
	// SnapshotIndex is the index of the newest snapshot record in the WAL.
	SnapshotIndex uint64 `json:"snapshotIndex"`
	// FirstIndex to LastIndex are the contiguous entries that can be read before the first damage. If
	// there are none, FirstIndex is 0, and LastIndex and LastTerm are those of the snapshot record that
	// the WAL starts from, as in raft. Without a snapshot record they are 0.
	FirstIndex uint64 `json:"firstIndex"`
	LastIndex  uint64 `json:"lastIndex"`
	LastTerm   uint64 `json:"lastTerm"`
	// ReachIndex and ReachTerm identify the last entry that a salvage of this member's own db and WAL
	// would reach. They are beyond LastIndex if the damage is in entries that the db has already
	// applied. If the db is unknown, they equal LastIndex and LastTerm.
	ReachIndex uint64 `json:"reachIndex"`
	ReachTerm  uint64 `json:"reachTerm"`
	// RevisionsBeyondDB is the number of revisions that the entries above the db's consistent index
	// create. It is an upper bound if the files do not determine it: when the db was not read
	// completely, or a request covers a key range.
	RevisionsBeyondDB int64 `json:"revisionsBeyondDB"`
	// Writes counts the WAL entries that may have changed keys.
	Writes int64 `json:"writes,omitempty"`
	// EntriesWithoutWrites counts the entries above the db's consistent index, up to ReachIndex, that
	// change no key, such as those of an election. It is set only if the WAL is damaged.
	EntriesWithoutWrites int64 `json:"entriesWithoutWrites,omitempty"`
	// Exact reports that RevisionsBeyondDB is an exact count.
	Exact bool `json:"exact,omitempty"`
	// Intact is false if damage makes the WAL unreadable before its real end.
	Intact bool `json:"whole"`
	// FromBootstrap is true if the WAL starts at the first entry of a cluster that was bootstrapped empty,
	// so the WAL alone can rebuild everything up to LastIndex. It is false for a restored member,
	// whose WAL also starts at entry 1 but whose data came with the db.
	FromBootstrap bool `json:"fromBirth,omitempty"`
	// Incomplete is true if a member that joins may be sent this log from its first entry,
	// although the db has data that the log lacks. That happens after a WAL was deleted.
	Incomplete bool `json:"incomplete,omitempty"`
	// Restored is the index of the last member-add entry that a restore wrote at the start of the WAL.
	// It is 0 if the cluster was not restored, or the WAL no longer goes back that far.
	Restored uint64 `json:"restored,omitempty"`
	// Forced lists the indexes of the entries with which --force-new-cluster removed the other members.
	Forced []uint64 `json:"forced,omitempty"`
	// Terms lists the first entry of each term up to LastIndex, oldest first. The oldest terms may be
	// omitted.
	Terms []TermStart `json:"terms,omitempty"`
	// Samples lists requests at indexes that are the same for all members. They show a fork within one term.
	Samples []RequestSample `json:"samples,omitempty"`
}

// Segment is one WAL file.
type Segment struct {
	Name    string `json:"name"`
	Size    int64  `json:"size"`
	Entries int    `json:"entries"`
}

// DB describes the content of a db file.
type DB struct {
	// Size is the size of the file, and InUse is the part that is not free pages.
	Size     int64 `json:"size"`
	InUse    int64 `json:"inUse"`
	PageSize int   `json:"pageSize"`
	// ConsistentIndex and Term identify the last raft entry that the db has applied.
	ConsistentIndex uint64 `json:"consistentIndex"`
	Term            uint64 `json:"term"`
	Revision        int64  `json:"revision"`
	CompactRevision int64  `json:"compactRevision"`
	// Members is the db's member list, and RemovedMembers lists the IDs of removed members.
	Members        []MemberEntry `json:"members"`
	RemovedMembers []ID          `json:"removedMembers,omitempty"`
	Alarms         []Alarm       `json:"alarms,omitempty"`
	ClusterVersion string        `json:"clusterVersion,omitempty"`
	StorageVersion string        `json:"storageVersion,omitempty"`
	AuthEnabled    bool          `json:"authEnabled,omitempty"`
	// RootUsers lists the users with the root role, if authentication is enabled.
	RootUsers []string `json:"rootUsers,omitempty"`
	// NamesUnknown is true if a member without a name may have started nevertheless. etcd 3.5.1 to
	// 3.5.19 record names only in the WAL and the .snap file, which were not available.
	NamesUnknown bool `json:"namesUnknown,omitempty"`
}

// Blank reports whether nothing was ever applied to the db or restored into it.
func (d DB) Blank() bool { return d.ConsistentIndex == 0 && d.Revision <= 1 }

// MemberEntry is one entry of a member list.
type MemberEntry struct {
	ID         ID       `json:"id"`
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs,omitempty"`
	Learner    bool     `json:"learner,omitempty"`
}

// Alarm is an etcd alarm.
type Alarm struct {
	MemberID ID `json:"memberID"`
	// Type is "NOSPACE" or "CORRUPT".
	Type string `json:"type"`
}

// Damage is one defect of a file.
type Damage struct {
	Kind DamageKind `json:"kind"`
	File string     `json:"file"`
	// Offset is the byte at which the defect begins, or -1 if it has no specific position.
	Offset int64 `json:"offset"`
	// What is the error message from reading the file, in English.
	What string `json:"what"`
	// WhatText is What as a translatable message. It is absent if an older version recorded the damage.
	WhatText i18n.Text `json:"whatText,omitzero"`
}

// NewDamage returns damage with its description in both forms.
func NewDamage(kind DamageKind, file string, offset int64, what i18n.Text) Damage {
	return Damage{Kind: kind, File: file, Offset: offset, What: what.String(), WhatText: what}
}

// Explain returns What, for printing.
func (d Damage) Explain() i18n.Text { return i18n.Recorded(d.What, d.WhatText) }

// DamageKind classifies a defect.
type DamageKind string

// The kinds of damage.
const (
	// DamageTornTail is an incomplete last record in the last WAL file, left by a power failure during a
	// write. etcd repairs it automatically.
	DamageTornTail DamageKind = "wal-torn-tail"
	// DamageWAL is a record that fails its checksum before the end of the WAL.
	DamageWAL DamageKind = "wal-damaged"
	// DamageWALMissing is a WAL without files, or with a gap between files.
	DamageWALMissing DamageKind = "wal-missing"
	// DamageDB is a db file with corrupt pages or contents.
	DamageDB DamageKind = "db-damaged"
	// DamageFreeList is a db file with a corrupt freelist. Its data is intact, but an etcd that writes
	// to it overwrites data or panics. A copy made by Salvor does not have the defect.
	DamageFreeList DamageKind = "db-free-list"
	// DamageDBMissing is a data dir without its db.
	DamageDBMissing DamageKind = "db-missing"
	// DamageDBTruncated is a db file that ends before its last page.
	DamageDBTruncated DamageKind = "db-truncated"
	// DamageBehind is a WAL that ends before the last entry that the db has applied. That cannot happen
	// in a healthy member, so WAL files were deleted.
	DamageBehind DamageKind = "wal-behind-db"
	// DamageOtherLog is a db next to a WAL from another history, after one of them was restored or
	// copied there. Each may be intact on its own.
	DamageOtherLog DamageKind = "wal-of-other-life"
	// DamageOldMembers is a db that still lists the members from before its restore. etcdctl 3.4 creates
	// such a db, and etcd 3.6 and later do not start from it.
	DamageOldMembers DamageKind = "db-lists-old-members"
)

// WALMatchesDB reports whether the WAL and the db are readable and belong to one history, and
// the WAL has all its files and does not end before the db.
func (d DataDir) WALMatchesDB() bool {
	if !d.Log.OK || !d.DB.OK || d.Log.Value.ReachIndex < d.DB.Value.ConsistentIndex {
		return false
	}
	for _, x := range d.Damage {
		if x.Kind == DamageWALMissing || x.Kind == DamageBehind || x.Kind == DamageOtherLog {
			return false
		}
	}
	return true
}

// HasWrites reports whether a client may have written to the data. A member that starts on an
// empty directory creates files without any.
func (d DataDir) HasWrites() bool {
	hasNoWAL := slices.ContainsFunc(d.Damage, func(x Damage) bool { return x.Kind == DamageWALMissing })
	walUnreadable := !d.Log.OK && !hasNoWAL
	unreadable := d.State == DirData && (!d.DB.OK || walUnreadable)
	return unreadable || d.DB.Value.Revision > 1 || d.Log.Value.Writes > 0
}

// LargeDB is the size in bytes above which a recovery avoids copying a db.
const LargeDB = 100 << 20
