package datadir

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// ErrNotRestored means that a snapshot passed the checks up to L3, but could not be restored.
var ErrNotRestored = i18n.Errorf("the snapshot cannot be restored")

// restoreInPlace is like a full [Restore] of one member, but turns the source file itself into the db.
// The caller must have verified its checksum. The source is gone afterwards, also after an error.
func restoreInPlace(ctx context.Context, o RestoreOptions, progress func(done, total int64)) (Restored, error) {
	return runOperation(i18n.Textf("restore %s", o.Source), progress, func(progress func(done, total int64)) (Restored, error) {
		w, err := newRestorer(o)
		if err != nil {
			return Restored{}, err
		}
		w.inPlace = true
		return w.restore(ctx, progress)
	})
}

// adoptFile moves the source to the first member's db. The caller must close both the index's file and db.
func (w *restorer) adoptFile(ctx context.Context, _ *progressMeter) (*liveIndex, *os.File, error) {
	path := w.stages[0].db()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Rename(w.opts.Source, path)); err != nil {
		return nil, nil, err
	}
	source, err := bolt.Open(path)
	if err != nil {
		return nil, nil, err
	}
	source.ReadAhead = true
	index, err := buildLiveIndex(ctx, source, 0, false, filepath.Dir(path))
	if err != nil {
		source.Close()
		return nil, nil, w.damagedError(ctx, err)
	}
	db, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		source.Close()
	}
	return index, db, err
}
