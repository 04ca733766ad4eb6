package collect

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/bundle/sample"
)

// SnapshotInfo describes a snapshot after it has been streamed.
type SnapshotInfo struct {
	Bytes          int64           `json:"bytes"`
	Revision       int64           `json:"revision,omitempty"` // a lower bound; set only for a running member
	StorageVersion string          `json:"storageVersion,omitempty"`
	Salvage        *datadir.Report `json:"salvage,omitempty"` // from data dirs only
	Data           *bundle.Data    `json:"data,omitempty"`    // from data dirs only
}

// Snapshot streams a snapshot of a running member to w. The receiver verifies its trailer.
func Snapshot(ctx context.Context, cfg cluster.Config, member string, w io.Writer) (SnapshotInfo, error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return SnapshotInfo{}, err
	}
	defer c.Close()
	status, err := c.Status(ctx)
	if err != nil {
		return SnapshotInfo{}, err
	}
	n, version, err := c.StreamSnapshot(ctx, w)
	return SnapshotInfo{Bytes: n, Revision: status.Revision, StorageVersion: version}, err
}

// Salvage builds a snapshot from a stopped member's files in a temporary directory and streams it
// to w. The member's files are only read. If wal is not empty, it is a local directory with another
// member's WAL, which is used instead of the member's own. If NewLentDir created that name, the
// directory is removed afterwards.
func Salvage(ctx context.Context, cfg cluster.Config, hostName, member, wal string, w io.Writer) (info SnapshotInfo, err error) {
	m, ok := cfg.Member(member)
	h, hostOK := cfg.Host(hostName)
	if !ok || !hostOK {
		return info, i18n.Errorf("member %q is not in the configuration", member)
	}
	if err := os.MkdirAll(h.StatePath(), 0o700); err != nil {
		return info, i18n.Errorf("salvage %s: %w", member, err)
	}
	dir, done, err := durable.MakeTempDir(h.StatePath(), "backup-")
	if err != nil {
		return info, i18n.Errorf("salvage %s: %w", member, err)
	}
	defer func() { err = errors.Join(err, done(), removeLent(h.StatePath(), wal)) }()
	image := filepath.Join(dir, "salvaged.db")
	source := cluster.MemberFiles{DB: m.DB(), WALDir: cmp.Or(wal, m.WAL())}
	if err := diskspace.Check(dir, salvageBytes(source)); err != nil {
		return info, i18n.Errorf("salvage %s: %w", member, err)
	}
	report, err := datadir.Salvage(ctx, source, image, nil)
	if err != nil {
		return info, err
	}
	info.Salvage = &report
	var r sample.Reader
	err = datadir.Each(ctx, image, 0, func(kv *mvccpb.KeyValue) error { r.Add(kv.Key, kv.Value); return nil })
	if err != nil {
		return info, err
	}
	d := r.Data()
	info.Data = &d
	f, err := os.Open(image)
	if err != nil {
		return info, err
	}
	defer f.Close()
	info.Bytes, err = io.CopyBuffer(w, struct{ io.Reader }{f}, make([]byte, 1<<20))
	return info, err
}

// salvageBytes estimates the space for a salvage: a work copy of the db, the image, and the WAL's entries.
func salvageBytes(source cluster.MemberFiles) int64 {
	need := int64(diskspace.WALBytes)
	if db, err := os.Stat(source.DB); err == nil { // a WAL can be replayed without it
		need += 2 * db.Size()
	}
	return need
}

// lentPrefix starts the names of the state subdirectories that hold another host's files.
const lentPrefix = "lent-"

// NewLentDir returns a new path in a host's state directory for files copied from another host.
func NewLentDir(state string) string { return filepath.Join(state, lentPrefix+rand.Text()) }

// removeLent removes dir if NewLentDir named it, and any other such directory that is over a day old.
func removeLent(state, dir string) error {
	all, err := os.ReadDir(state)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range all {
		path := filepath.Join(state, e.Name())
		info, err := e.Info()
		isLent := err == nil && e.IsDir() && strings.HasPrefix(e.Name(), lentPrefix)
		if isLent && (path == dir || time.Since(info.ModTime()) > 24*time.Hour) {
			errs = append(errs, os.RemoveAll(path))
		}
	}
	return errors.Join(errs...)
}
