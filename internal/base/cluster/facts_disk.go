package cluster

import "time"

// DataDir is what a member's files say while nothing needs to run.
type DataDir struct {
	Path   string `json:"path"`
	WALDir string `json:"walDir"`
	// State tells a folder that is not there from one that is empty and from
	// one that is no data dir at all.
	State DirState `json:"state"`
	// ClusterID and MemberID come from the log's metadata record.
	ClusterID Known[ID]  `json:"clusterID"`
	MemberID  Known[ID]  `json:"memberID"`
	Log       Known[Log] `json:"log"`
	DB        Known[DB]  `json:"db"`
	// Received is the db that a leader has sent and that etcd would take in the place
	// of member/snap/db when it starts; empty for none. DB is about it then.
	Received string `json:"received,omitempty"`
	// Damage lists every defect, with file and offset.
	Damage []Damage `json:"damage,omitempty"`
	// MountPoint is true when the data dir is the root of a file system and
	// can therefore not be renamed.
	MountPoint bool `json:"mountPoint,omitempty"`
	// Link is where Path leads when it is a symbolic link to a folder. Renaming
	// the link would leave the new data on another disk.
	Link string `json:"link,omitempty"`
	// WALFixed is true when the member has a WAL dir of its own that is a mount
	// point or a symbolic link, and can therefore not be replaced by a rename.
	WALFixed bool `json:"walFixed,omitempty"`
	// Barred says what of it the user as whom etcd runs may not use, and why, as
	// far as owners and modes tell; empty when nothing, or when the user is not known.
	Barred string `json:"barred,omitempty"`
	// Modified is the newest modification time of the db and the log.
	Modified time.Time `json:"modified,omitzero"`
	// Bytes is the size of everything below Path (and WALDir).
	Bytes int64 `json:"bytes"`
}

// DirState is what lies at a data dir's path.
type DirState string

// The states of a data dir.
const (
	DirAbsent  DirState = "absent"  // there is nothing
	DirEmpty   DirState = "empty"   // a folder without files
	DirData    DirState = "data"    // data of etcd
	DirForeign DirState = "foreign" // files, but no data of etcd
)

// Log is a member's write-ahead log: raft's memory of what was agreed.
type Log struct {
	Segments []Segment `json:"segments"`
	// Term, Vote and Commit are the last HardState that was written.
	Term   uint64 `json:"term"`
	Vote   ID     `json:"vote"`
	Commit uint64 `json:"commit"`
	// SnapshotIndex is the newest snapshot record of the log.
	SnapshotIndex uint64 `json:"snapshotIndex"`
	// FirstIndex to LastIndex are the entries that can be read without a gap
	// up to the first damage. When there are none, FirstIndex is 0 and
	// LastIndex and LastTerm are those of the snapshot record from which the
	// log goes on (0 when there is none either), as raft counts it.
	FirstIndex uint64 `json:"firstIndex"`
	LastIndex  uint64 `json:"lastIndex"`
	LastTerm   uint64 `json:"lastTerm"`
	// ReachIndex and ReachTerm name the last entry to which the member's own
	// db and log lead together: what a salvage of this member alone gives.
	// They pass LastIndex when the damage lies before what the db has applied,
	// and are LastIndex and LastTerm while the db is unknown.
	ReachIndex uint64 `json:"reachIndex"`
	ReachTerm  uint64 `json:"reachTerm"`
	// RevisionsBeyondDB is how many revisions the entries above the db's consistent
	// index make. Where that cannot be told from the files (the db was not read as a
	// whole, or a request asks for more than single keys) it is an upper bound.
	RevisionsBeyondDB int64 `json:"revisionsBeyondDB"`
	// Writes counts the entries of the log that may have changed keys.
	Writes int64 `json:"writes,omitempty"`
	// Exact reports that RevisionsBeyondDB is an exact count.
	Exact bool `json:"exact,omitempty"`
	// Whole is false when damage cuts the log before its real end.
	Whole bool `json:"whole"`
	// FromBirth tells that the log goes back to the first entry of its cluster
	// and that the cluster began empty: everything up to LastIndex can be made
	// from the log alone. The log of a restored member begins with entry 1 too,
	// but its data came with the db.
	FromBirth bool `json:"fromBirth,omitempty"`
	// Incomplete is true if a member that joins may be sent this log from its first entry,
	// although the db has data that the log lacks. That happens after a WAL was deleted.
	Incomplete bool `json:"incomplete,omitempty"`
	// Restored is the entry at which a restore began the log, the last by which its
	// members joined; 0 when none did, or when the log does not reach back to there.
	Restored uint64 `json:"restored,omitempty"`
	// Forced are the entries by which --force-new-cluster threw the others out.
	Forced []uint64 `json:"forced,omitempty"`
	// Terms tell from which entry on each term holds, oldest first, as far as the
	// entries up to LastIndex can be read; the oldest may be left out.
	Terms []TermStart `json:"terms,omitempty"`
}

// Segment is one WAL file.
type Segment struct {
	Name    string `json:"name"`
	Size    int64  `json:"size"`
	Entries int    `json:"entries"`
}

// DB is a member's key-value store at rest.
type DB struct {
	// Size is that of the file, InUse what of it is not free.
	Size     int64 `json:"size"`
	InUse    int64 `json:"inUse"`
	PageSize int   `json:"pageSize"`
	// ConsistentIndex and Term are the last entry of the log that it has applied.
	ConsistentIndex uint64 `json:"consistentIndex"`
	Term            uint64 `json:"term"`
	Revision        int64  `json:"revision"`
	CompactRevision int64  `json:"compactRevision"`
	// Members are those that it lists, RemovedMembers those that were taken out.
	Members        []MemberEntry `json:"members"`
	RemovedMembers []ID          `json:"removedMembers,omitempty"`
	Alarms         []Alarm       `json:"alarms,omitempty"`
	ClusterVersion string        `json:"clusterVersion,omitempty"`
	StorageVersion string        `json:"storageVersion,omitempty"`
	AuthEnabled    bool          `json:"authEnabled,omitempty"`
	// RootUsers are the users with the role root, where authentication is enabled.
	RootUsers []string `json:"rootUsers,omitempty"`
}

// MemberEntry is one line of a member list.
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
	// Offset is the byte at which the defect begins, -1 when it has no place.
	Offset int64 `json:"offset"`
	// What is the reader's own message, in English.
	What string `json:"what"`
}

// DamageKind classifies a defect.
type DamageKind string

// The kinds of damage.
const (
	// DamageTornTail is an incomplete last record of the last WAL file: the
	// trace of a power cut in the middle of a write. etcd repairs it itself.
	DamageTornTail DamageKind = "wal-torn-tail"
	// DamageWAL is a record that fails its checksum before the log's end.
	DamageWAL DamageKind = "wal-damaged"
	// DamageWALMissing is a log without files, or with a gap between files.
	DamageWALMissing DamageKind = "wal-missing"
	// DamageDB is a db file whose pages or contents are not what they should
	// be.
	DamageDB DamageKind = "db-damaged"
	// DamageFreeList is a db file whose list of free pages is wrong. Its data are
	// whole, but an etcd that writes to it overwrites them or panics; a copy that
	// Salvor makes of them is sound.
	DamageFreeList DamageKind = "db-free-list"
	// DamageDBMissing is a data dir without its db.
	DamageDBMissing DamageKind = "db-missing"
	// DamageDBTruncated is a db file that ends before its own last page.
	DamageDBTruncated DamageKind = "db-truncated"
	// DamageBehind is a log that ends before what the db has applied, which
	// is impossible in a healthy member: somebody removed the log.
	DamageBehind DamageKind = "wal-behind-db"
	// DamageOtherLog is a db beside the log of another life: one of them was put
	// there by a restore or a copy. Each may be whole by itself.
	DamageOtherLog DamageKind = "wal-of-other-life"
	// DamageOldMembers is a db that lists the members of the life before its
	// restore: an etcdctl 3.4 made it, and etcd 3.6 and later do not start from it.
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
