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
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/tempdir"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Made is what is known of a snapshot after its last byte.
type Made struct {
	Bytes          int64           `json:"bytes"`
	Revision       int64           `json:"revision,omitempty"` // at least; of a living member
	StorageVersion string          `json:"storageVersion,omitempty"`
	Salvage        *datadir.Report `json:"salvage,omitempty"` // from data dirs only
	Data           *bundle.Data    `json:"data,omitempty"`    // from data dirs only
}

// Snapshot writes the db of a living member to w.
func Snapshot(ctx context.Context, cfg cluster.Config, member string, w io.Writer) (Made, error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return Made{}, err
	}
	defer c.Close()
	at, err := c.Status(ctx)
	if err != nil {
		return Made{}, err
	}
	n, version, err := c.StreamSnapshot(ctx, w, nil)
	return Made{Bytes: n, Revision: at.Revision, StorageVersion: version}, err
}

// Salvage makes a snapshot of a stopped member's files beside the host's other images, writes
// it to w and takes it away again. The files themselves are only read. Wal, unless empty, is a
// folder of this host with another member's log, in the place of its own; one that was lent is
// removed in the end.
func Salvage(ctx context.Context, cfg cluster.Config, name, member, wal string, w io.Writer) (made Made, err error) {
	m, ok := cfg.Member(member)
	h, there := cfg.Host(name)
	if !ok || !there {
		return made, i18n.Errorf("member %q is not in the configuration", member)
	}
	if err := os.MkdirAll(h.State(), 0o700); err != nil {
		return made, i18n.Errorf("salvage %s: %w", member, err)
	}
	folder, done, err := tempdir.Make(h.State(), "backup-")
	if err != nil {
		return made, i18n.Errorf("salvage %s: %w", member, err)
	}
	defer func() { err = errors.Join(err, done(), takeBack(h.State(), wal)) }()
	image := filepath.Join(folder, "salvaged.db")
	report, err := datadir.Salvage(ctx, datadir.Source{DB: m.DB(), WALDir: cmp.Or(wal, m.WAL())}, image, nil)
	if err != nil {
		return made, err
	}
	made.Salvage = &report
	var r bundle.Reader
	err = datadir.Each(ctx, image, 0, func(kv *mvccpb.KeyValue) error { r.Add(kv.Key, kv.Value); return nil })
	if err != nil {
		return made, err
	}
	d := r.Data()
	made.Data = &d
	f, err := os.Open(image)
	if err != nil {
		return made, err
	}
	defer f.Close()
	made.Bytes, err = io.CopyBuffer(w, struct{ io.Reader }{f}, make([]byte, 1<<20))
	return made, err
}

// lentPrefix begins the names of folders with another host's files, in the state
// folder.
const lentPrefix = "lent-"

// Lent names a new folder for another host's files, in a host's state folder.
func Lent(state string) string { return filepath.Join(state, lentPrefix+rand.Text()) }

// takeBack removes a folder that Lent has named, and those that were lent and forgotten
// a day ago.
func takeBack(state, folder string) error {
	all, err := os.ReadDir(state)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range all {
		path := filepath.Join(state, e.Name())
		info, err := e.Info()
		if err == nil && e.IsDir() && strings.HasPrefix(e.Name(), lentPrefix) && (path == folder || time.Since(info.ModTime()) > 24*time.Hour) {
			errs = append(errs, os.RemoveAll(path))
		}
	}
	return errors.Join(errs...)
}
