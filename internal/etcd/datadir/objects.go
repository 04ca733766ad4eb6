package datadir

import (
	"context"
	"errors"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// Objects gives access to the live keys at the latest revision of an inspected db. The inspection has
// already located the live records, so only those are read again. It must be closed, because it keeps
// the file open (though not locked) and a few bytes of memory per record.
type Objects struct {
	path  string
	file  *bolt.File
	live  *liveIndex
	inUse bool
	// indexed means that live is complete. indexErr is the error that prevented that, if any.
	indexed  bool
	indexErr error
	// unavailable, if not nil, is the reason why the objects cannot be read.
	unavailable error
}

// ObjectsOf returns the objects of a stopped member's db or a snapshot file that has not been
// inspected. Each opens the file and reads it twice.
func ObjectsOf(dbPath string) *Objects { return &Objects{path: dbPath} }

func unavailableObjects(why error) *Objects { return &Objects{unavailable: why} }

// InspectObjects is like [Inspect], but also returns the db's objects from the same read. They are
// never nil and must be closed. The objects of a running etcd cannot be read; see [InspectUnlocked].
//
// The db's lock is released when the inspection ends. If etcd then starts and commits, Objects.Each
// returns ErrConcurrentWrite.
func InspectObjects(ctx context.Context, dataDir, walDir string) (cluster.DataDir, *Objects, error) {
	return inspectDir(ctx, dataDir, walDir, checkOptions{keepObjects: true})
}

// InspectUnlocked is like [InspectObjects], but also reads the whole db of a running etcd, without
// a lock. It is meant for a member that has lost quorum and therefore commits nothing. To be sure
// of that, it checks that the latest meta page is valid and the same before and after the read.
// Soon after any commit it fails with ErrConcurrentWrite, which Objects.Each can also return.
func InspectUnlocked(ctx context.Context, dataDir, walDir string) (cluster.DataDir, *Objects, error) {
	d, o, err := inspectDir(ctx, dataDir, walDir, checkOptions{keepObjects: true, unlocked: true})
	if err == nil && errors.Is(o.unavailable, ErrConcurrentWrite) {
		err = i18n.Errorf("inspect %s: %w", dataDir, o.unavailable)
	}
	return d, o, err
}

// examineWithObjects is like examine, but also returns the objects, which take ownership of dbFile. If
// opts.keepObjects is not set, it closes dbFile.
func examineWithObjects(ctx context.Context, dbFile *bolt.File, path string, opts checkOptions) (examinedDB, []cluster.Damage, *Objects, error) {
	o := &Objects{path: path, file: dbFile, inUse: dbFile.InUse}
	if opts.keepObjects {
		o.live = newLiveIndex(dbFile, 0, "")
		opts.onRecord = o.deferErrors(o.live.visitor(false))
	}
	if f, others := opts.forecast, opts.onRecord; f != nil { // the forecast must see every record too
		opts.onRecord = f.visit
		if others != nil {
			opts.onRecord = func(at bolt.Location, key, value []byte) error {
				return errors.Join(f.visit(at, key, value), others(at, key, value))
			}
		}
	}
	db, damage, err := examine(ctx, dbFile, path, opts)
	if opts.forecast != nil && err == nil && len(damage) == 0 {
		opts.forecast.run(ctx, dbFile, db.DB)
	}
	switch {
	case !opts.keepObjects:
		o.Close()
	case err != nil:
		o.fail(err)
	case dbFile.InUse && !opts.unlocked:
		o.fail(ErrInUse)
	case len(db.checked.pageDefects) == 0 && o.indexErr == nil:
		o.live.buckets = db.checked.buckets
		o.indexErr = o.live.finish(ctx)
		o.indexed = o.indexErr == nil
	}
	if o.file != nil {
		o.file.Unlock()
	}
	return db, damage, o, err
}

// deferErrors wraps the live index's visitor so that its first error is stored instead of returned.
// The check already reports the same record as damage.
func (o *Objects) deferErrors(visit bolt.Visitor) bolt.Visitor {
	return func(at bolt.Location, key, value []byte) error {
		if o.indexErr == nil {
			o.indexErr = visit(at, key, value)
		}
		return nil
	}
}

func (o *Objects) fail(why error) {
	o.Close()
	o.unavailable = why
}

// InUse reports whether etcd had the db locked when it was opened.
func (o *Objects) InUse() bool { return o.inUse }

// Close closes the file. It is safe to call more than once.
func (o *Objects) Close() {
	if o.live != nil {
		o.live.close()
		o.live = nil
	}
	if o.file != nil {
		o.file.Close()
		o.file = nil
	}
	if o.unavailable == nil {
		o.unavailable = i18n.Errorf("the objects of this db are closed or were not loaded")
	}
}

// Each calls fn for every live key and its value, in revision order. Both are valid only during the
// call. An error from fn stops the iteration and is returned unchanged. Damage that prevents reading
// is an error. After ErrConcurrentWrite, the data already passed to fn may be corrupt.
func (o *Objects) Each(ctx context.Context, fn func(key, value []byte) error) error {
	if o.unavailable != nil {
		return i18n.Errorf("read %s: %w", o.path, o.unavailable)
	}
	if o.file == nil {
		dbFile, _, err := openAt(ctx, o.path, 0)
		if err != nil {
			return i18n.Errorf("read %s: %w", o.path, err)
		}
		o.file, o.live = dbFile, newLiveIndex(dbFile, 0, "")
	}
	var visitErr error
	err := o.eachLive(ctx, func(_ bolt.Location, _, value []byte) error {
		r, err := parseRecord(value)
		if err != nil {
			return err
		}
		visitErr = fn(r.key, r.value)
		return visitErr
	})
	if ctx.Err() == nil && !o.file.Unchanged() {
		return i18n.Errorf("read %s: %w", o.path, ErrConcurrentWrite)
	}
	if err != nil && visitErr == nil && ctx.Err() == nil {
		return i18n.Errorf("read %s: %w", o.path, err)
	}
	return err
}

// eachLive visits the live records. If the inspection did not locate them, it first walks the db again,
// and fails on the first damage.
func (o *Objects) eachLive(ctx context.Context, visit bolt.Visitor) error {
	if !o.indexed {
		o.live.close()
		live, err := buildLiveIndex(ctx, o.file, 0, false, "")
		if err != nil {
			return err
		}
		o.live, o.indexed = live, true
	}
	return o.live.eachLive(ctx, stopOnCommit(o.file, visit))
}
