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
	p     *bolt.File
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

// unavailableObjects returns Objects whose Each method fails with why.
func unavailableObjects(why error) *Objects { return &Objects{unavailable: why} }

// InspectObjects is like [Inspect], but also returns the db's objects from the same read. They are
// never nil and must be closed. The objects of a running etcd cannot be read; see [InspectUnlocked].
//
// The db's lock is released when the inspection ends. If etcd then starts and commits, Objects.Each
// returns ErrConcurrentWrite.
func InspectObjects(ctx context.Context, dataDir, walDir string) (cluster.DataDir, *Objects, error) {
	return inspectDir(ctx, dataDir, walDir, checkOptions{objects: true})
}

// InspectUnlocked is like [InspectObjects], but also reads the whole db of a running etcd, without
// a lock. It is meant for a member that has lost quorum and therefore commits nothing. To be sure
// of that, it checks that the latest meta page is valid and the same before and after the read.
// Soon after any commit it fails with ErrConcurrentWrite, which Objects.Each can also return.
func InspectUnlocked(ctx context.Context, dataDir, walDir string) (cluster.DataDir, *Objects, error) {
	d, o, err := inspectDir(ctx, dataDir, walDir, checkOptions{objects: true, unlocked: true})
	if err == nil && errors.Is(o.unavailable, ErrConcurrentWrite) {
		err = i18n.Errorf("inspect %s: %w", dataDir, o.unavailable)
	}
	return d, o, err
}

// examineWithObjects is like examine, but also returns the objects, which take ownership of p. If
// opts.objects is not set, it closes p.
func examineWithObjects(ctx context.Context, p *bolt.File, path string, opts checkOptions) (examinedDB, []cluster.Damage, *Objects, error) {
	o := &Objects{path: path, p: p, inUse: p.InUse}
	if opts.objects {
		o.live = newLiveIndex(p, 0, "")
		opts.also = o.deferErrors(o.live.visitor(false))
	}
	if f, others := opts.forecast, opts.also; f != nil {
		opts.also = f.visit
		if others != nil {
			opts.also = func(at bolt.Location, key, value []byte) error {
				return errors.Join(f.visit(at, key, value), others(at, key, value))
			}
		}
	}
	db, damage, err := examine(ctx, p, path, opts)
	if opts.forecast != nil && err == nil && len(damage) == 0 {
		opts.forecast.run(ctx, p, db.DB)
	}
	switch {
	case !opts.objects:
		o.Close()
	case err != nil:
		o.fail(err)
	case p.InUse && !opts.unlocked:
		o.fail(ErrInUse)
	case len(db.checked.defects) == 0 && o.indexErr == nil:
		o.live.buckets = db.checked.buckets
		o.indexErr = o.live.finish(ctx)
		o.indexed = o.indexErr == nil
	}
	if o.p != nil {
		o.p.Unlock()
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
	if o.p != nil {
		o.p.Close()
		o.p = nil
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
	if o.p == nil {
		p, _, err := openAt(ctx, o.path, 0)
		if err != nil {
			return i18n.Errorf("read %s: %w", o.path, err)
		}
		o.p, o.live = p, newLiveIndex(p, 0, "")
	}
	var stopped error
	err := o.each(ctx, func(_ bolt.Location, _, value []byte) error {
		r, err := parseRecord(value)
		if err != nil {
			return err
		}
		stopped = fn(r.key, r.value)
		return stopped
	})
	if ctx.Err() == nil && !o.p.Unchanged() {
		return i18n.Errorf("read %s: %w", o.path, ErrConcurrentWrite)
	}
	if err != nil && stopped == nil && ctx.Err() == nil {
		return i18n.Errorf("read %s: %w", o.path, err)
	}
	return err
}

// each visits the live records. If the inspection did not locate them, it first walks the db again,
// and fails on the first damage.
func (o *Objects) each(ctx context.Context, visit bolt.Visitor) error {
	if !o.indexed {
		o.live.close()
		live, err := buildLiveIndex(ctx, o.p, 0, false, "")
		if err != nil {
			return err
		}
		o.live, o.indexed = live, true
	}
	return o.live.eachLive(ctx, watching(o.p, visit))
}
