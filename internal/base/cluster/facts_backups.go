package cluster

import (
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// BackupFacts describes one backup in the vault, based on its signed manifest and the targets'
// listings. The backup itself was not fetched.
type BackupFacts struct {
	ID       string    `json:"id"`
	Created  time.Time `json:"created"`
	Revision int64     `json:"revision"`
	// ClusterID (etcd's, in hexadecimal) and KubeSystemUID (the UID of the namespace kube-system)
	// identify the backup's cluster. Each is empty if the manifest does not record it.
	ClusterID     string `json:"clusterID,omitempty"`
	KubeSystemUID string `json:"kubeSystemUID,omitempty"`
	// Proven is when the backup last passed a test restore to a running etcd, if ever.
	Proven time.Time `json:"proven,omitzero"`
	// Untrusted is true if its signature was checked only against a key stored in the vault, so anyone
	// with write access to the vault could have forged it.
	Untrusted bool `json:"untrusted,omitempty"`
	// Failed is true if its last test restore failed.
	Failed bool `json:"failed,omitempty"`
	// Salvaged is true if it was built from the files of stopped members.
	Salvaged bool `json:"salvaged,omitempty"`
	// WithoutQuorum is true if it was read from a member without a quorum, whose data may have been stale.
	WithoutQuorum bool `json:"withoutQuorum,omitempty"`
	// Missing lists the keys, files and hosts that its manifest reports as missing.
	Missing []string `json:"missing,omitempty"`
	// MissingText is Missing as translatable messages. It is absent in older cases.
	MissingText []i18n.Text `json:"missingText,omitempty"`
	// OnlineTargets lists the reachable targets that have a complete copy. OfflineTargets lists the targets that have a
	// copy but are not connected, such as tapes in a safe.
	OnlineTargets  []string `json:"here,omitempty"`
	OfflineTargets []string `json:"away,omitempty"`
	// DownloadBytes is the number of encrypted bytes to download, and Bytes is the size of the snapshot.
	DownloadBytes int64 `json:"fetch"`
	Bytes         int64 `json:"bytes"`
	// SHA256 is the digest of the snapshot file.
	SHA256 string `json:"sha256,omitempty"`
	// LastTerm and LastIndex are set only for "newest@end", which is the newest backup plus the log
	// shipped after it. They, Created and Revision then describe the end of that log.
	LastTerm  uint64 `json:"lastTerm,omitempty"`
	LastIndex uint64 `json:"lastIndex,omitempty"`
	// Superseded is true if the cluster has since been restored, which started a new timeline in its
	// log.
	Superseded bool `json:"superseded,omitempty"`
	// Foreign is true for a backup of a rehearsal or of a second cluster with the same name.
	Foreign bool `json:"foreign,omitempty"`
	// Contested is true if the vault does not show whether the backup is foreign or this cluster's.
	Contested bool `json:"contested,omitempty"`
	// Machines names the hosts on which a foreign or contested backup was taken.
	Machines string `json:"machines,omitempty"`
}

// IsLogEnd reports whether b describes the end of the shipped log rather than a backup.
func (b BackupFacts) IsLogEnd() bool { return b.LastIndex > 0 }

// CopyFacts describes a data dir that was copied or moved aside, and that no member uses.
type CopyFacts struct {
	Path string `json:"path"`
	// PathBytes is the raw path if it is not valid UTF-8, which a JSON string cannot represent.
	PathBytes []byte `json:"pathBytes,omitempty"`
	// Disk is the content of the data dir.
	Disk Known[DataDir] `json:"disk"`
	// Stray is true if it is outside the snapshot locations in salvor.yaml.
	Stray bool `json:"stray,omitempty"`
	// Bare is true if it is only the "member" subdirectory of a data dir, under any name.
	Bare bool `json:"bare,omitempty"`
	// Successor is set if a case has moved the directory aside or has built it. It is the first revision of
	// the cluster that this case has built, or the revision of its source if the case has replaced no data yet.
	Successor int64 `json:"successor,omitempty"`
	// NeverServed is true if a case has built the directory, and has not put it in place.
	NeverServed bool `json:"neverServed,omitempty"`
	// Hazards is what the objects in its db show, such as their age and their cluster.
	Hazards Known[Hazards] `json:"hazards,omitzero"`
}

// YoungClusterLimit is the revision or raft index below which a cluster counts as new. Such a cluster
// may exist only because an operator moved the real data away, or restored a snapshot by hand.
const YoungClusterLimit = 20_000

func (c CopyFacts) memberDir() string {
	if c.Bare {
		return c.Path
	}
	return filepath.Join(c.Path, "member")
}

// DB returns the path of the db file.
func (c CopyFacts) DB() string { return filepath.Join(c.memberDir(), "snap", "db") }

// WAL returns the WAL directory, or "" if the WAL cannot be replayed on the db.
func (c CopyFacts) WAL() string {
	if !c.Disk.Value.WALMatchesDB() {
		return ""
	}
	if dir := c.Disk.Value.WALDir; strings.HasPrefix(dir, c.Path+"/") {
		return dir
	}
	return filepath.Join(c.memberDir(), "wal")
}

// Copy returns the copied data dir with the given host and path.
func (f Facts) Copy(host, path string) (CopyFacts, bool) {
	h, _ := f.Host(host)
	for _, c := range h.Copies {
		if c.Path == path {
			return c, true
		}
	}
	return CopyFacts{}, false
}
