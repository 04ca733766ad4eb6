package snapshots

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
)

// Extracted is a plain snapshot file that a recovery can read.
type Extracted struct {
	Path string `json:"path"`
	// Copied is false if the file was there already.
	Copied bool `json:"copied,omitempty"`
	// Remarks say which of several snapshots was taken, and warn of what was not read.
	Remarks []i18n.Text `json:"remarks,omitempty"`
}

// Extract stores a durable copy of the snapshot in an archive, a directory or S3 in dir. It turns a
// copied db into a snapshot. For a plain snapshot or a missing file it returns name.
func (h Host) Extract(ctx context.Context, name, dir string) (e Extracted, err error) {
	if _, err := os.Stat(name); opener.IsPlain(name) && !isCopiedDB(ctx, name) || err != nil && !uploaded.IsURL(name) {
		return Extracted{Path: name}, nil
	}
	if err := durable.MakeDir(dir); err != nil {
		return e, err
	}
	in, err := h.open(ctx, name, opener.Options{Scratch: dir, ForRecovery: true, Remark: func(t i18n.Text) { e.Remarks = append(e.Remarks, t) }})
	if err != nil {
		return e, err
	}
	defer in.Close()
	if in.Undecided != nil {
		return e, in.Undecided
	}
	plain, err := in.Snapshot(ctx)
	if err == nil && isCopiedDB(ctx, plain) {
		plain, err = in.AddChecksum(ctx)
	}
	if err != nil {
		return e, err
	}
	if plain == in.Name { // a plain file in the directory
		e.Path = plain
		return e, nil
	}
	e.Path, e.Copied = unusedPath(dir, copyName(name)), true
	f, err := os.Open(plain)
	if err != nil {
		return e, err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return e, err
	}
	if err := durable.Rename(plain, e.Path); err != nil {
		return e, err
	}
	_ = h.CheckReceived(ctx, e.Path) // the next observation reports any damage
	return e, nil
}

func isCopiedDB(ctx context.Context, path string) bool {
	f, err := datadir.PeekSnapshot(ctx, path)
	return err == nil && f.DB.OK && len(f.Damage) == 0 && f.Trailer == cluster.TrailerMissing
}

// open opens a local path, or a snapshot in the server's bucket.
func (h Host) open(ctx context.Context, name string, o opener.Options) (*opener.Input, error) {
	if !uploaded.IsURL(name) {
		return openFile(ctx, name, o)
	}
	s, err := h.FindUploaded(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case s.URL == "":
		return nil, errOtherBucket
	}
	return s.Download(ctx, h.OpenUploaded, o)
}

// copyName returns the name of the file to which Extract copies a source.
func copyName(source string) string { return strings.TrimSuffix(filepath.Base(source), ".zip") + ".db" }

// unusedPath numbers a name if it is taken. kOps gives all its backups the same name.
func unusedPath(dir, name string) string {
	path := filepath.Join(dir, name)
	for n := 2; ; n++ {
		if _, err := os.Lstat(path); err != nil {
			return path
		}
		path = filepath.Join(dir, strconv.Itoa(n)+"-"+name)
	}
}
