package cluster

import (
	"path/filepath"
	"time"
)

// BackupFacts is one backup in the vault, as its signed manifest and its
// targets tell; nothing of it was fetched.
type BackupFacts struct {
	ID       string    `json:"id"`
	Created  time.Time `json:"created"`
	Revision int64     `json:"revision"`
	// ClusterID is etcd's, hexadecimal, KubeSystemUID that of the namespace
	// kube-system: whose backup it is, each empty if the manifest does not tell.
	ClusterID     string `json:"clusterID,omitempty"`
	KubeSystemUID string `json:"kubeSystemUID,omitempty"`
	// Proven is when a proof last restored it to a serving etcd, if one ever did.
	Proven time.Time `json:"proven,omitzero"`
	// Untrusted says that only a key in the vault itself speaks for it: whoever
	// can write there may have made it.
	Untrusted bool `json:"untrusted,omitempty"`
	// Failed says that its last proof did not pass.
	Failed bool `json:"failed,omitempty"`
	// Salvaged says that it was put together from members that did not run.
	Salvaged bool `json:"salvaged,omitempty"`
	// Missing names what ought to be in it and is not, as its manifest says:
	// keys, files, whole machines.
	Missing []string `json:"missing,omitempty"`
	// Here are the targets that hold it whole and answer; Away hold it and are
	// not there now, such as tapes in a safe.
	Here []string `json:"here,omitempty"`
	Away []string `json:"away,omitempty"`
	// Fetch is how many sealed bytes have to come, Bytes the snapshot's size.
	Fetch int64 `json:"fetch"`
	Bytes int64 `json:"bytes"`
	// SHA256 is the digest of the snapshot file.
	SHA256 string `json:"sha256,omitempty"`
	// LastTerm and LastIndex are set for "newest@end" alone, which is the newest backup
	// with the log that was shipped behind it: they, Created and Revision tell that log's end.
	LastTerm  uint64 `json:"lastTerm,omitempty"`
	LastIndex uint64 `json:"lastIndex,omitempty"`
	// Superseded says that the cluster was restored since, and its log began a new timeline.
	Superseded bool `json:"superseded,omitempty"`
	// Foreign is true for a backup of a rehearsal or of a second cluster with the same name.
	Foreign bool `json:"foreign,omitempty"`
	// Contested is true if the vault does not show whether it is that or this cluster's.
	Contested bool `json:"contested,omitempty"`
	// Machines says where a foreign or contested backup was taken.
	Machines string `json:"machines,omitempty"`
}

// CopyFacts is a data dir that is no member's: somebody has copied it, or moved it
// out of the way.
type CopyFacts struct {
	Path string `json:"path"`
	// PathBytes is the path where it is no UTF-8, which JSON cannot carry as text.
	PathBytes []byte `json:"pathBytes,omitempty"`
	// Disk is what its files say.
	Disk Known[DataDir] `json:"disk"`
	// Stray tells that it lies where salvor.yaml names no place of snapshots.
	Stray bool `json:"stray,omitempty"`
	// Bare tells that it is only the folder member of a data dir, under whatever name.
	Bare bool `json:"bare,omitempty"`
	// Hazards is what the objects in its db show, such as their age and their cluster.
	Hazards Known[Hazards] `json:"hazards,omitzero"`
}

// Young is the revision or raft index below which a cluster counts as new. It may exist only
// because somebody moved its data away, or restored a snapshot by hand.
const Young = 20_000

func (c CopyFacts) member() string {
	if c.Bare {
		return c.Path
	}
	return filepath.Join(c.Path, "member")
}

// DB is the path of its db.
func (c CopyFacts) DB() string { return filepath.Join(c.member(), "snap", "db") }

// WAL returns the WAL directory, or "" if the WAL cannot be replayed on the db.
func (c CopyFacts) WAL() string {
	if !c.Disk.Value.WALMatchesDB() {
		return ""
	}
	return filepath.Join(c.member(), "wal")
}

// Copy finds a data dir that is no member's by its host and path.
func (f Facts) Copy(host, path string) (CopyFacts, bool) {
	h, _ := f.Host(host)
	for _, c := range h.Copies {
		if c.Path == path {
			return c, true
		}
	}
	return CopyFacts{}, false
}

// replayedName is the layout of the name of a snapshot that was replayed from the vault.
const replayedName = "replayed-20060102T150405Z.db"

// ReplayedName names such a file by the moment that it holds.
func ReplayedName(at time.Time) string { return at.UTC().Format(replayedName) }

// ReplayedAt gives the moment back, if a file is one of them.
func ReplayedAt(path string) (time.Time, bool) {
	at, err := time.Parse(replayedName, filepath.Base(path))
	return at, err == nil
}
