package vault

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// gracePeriod is how long an interrupted upload is kept after its last write.
const gracePeriod = 24 * time.Hour

// Collected reports what was removed of one interrupted backup on one target.
type Collected struct {
	Backup, Target string
	Objects        int
	Err            error
}

// Collect removes the leftovers of interrupted uploads and prunes. Parts without a manifest are
// removed if their lock has expired and nothing was written for a day, or if the uploading process
// is known to be gone. A copy that Complete can still finish is kept.
func (v *Vault) Collect(ctx context.Context) ([]Collected, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return nil, err
	}
	var done []Collected
	for _, state := range cat.Targets {
		t, ok := v.target(state.Name)
		if !ok || state.Err != nil {
			continue
		}
		listings, err := v.listTarget(ctx, t, backupsKey)
		if err != nil {
			done = append(done, Collected{Target: t.Name(), Err: err})
			continue
		}
		for id, l := range listings {
			_, inCatalogue := cat.Find(id)
			names := v.leftovers(l, inCatalogue, func() bool { return uploadersGone(ctx, t, id, l) })
			if len(names) == 0 {
				continue
			}
			n, err := deleteObjects(ctx, t, id, names)
			done = append(done, Collected{id, t.Name(), n, err})
		}
	}
	return done, ctx.Err()
}

// leftovers returns the objects to delete from a backup's directory, with marker files last.
// inCatalogue is true if any target has a valid manifest of the backup.
func (v *Vault) leftovers(l *listing, inCatalogue bool, uploaderGone func() bool) []string {
	_, committed := l.objects[manifestName]
	_, dropping := l.objects[dropName]
	var markers, rest []string
	locksExpired, locked := true, false
	newest := time.Time{}
	visit := func(name string, o target.Object) {
		newest = later(newest, o.Modified)
		if !isMarker(name) {
			rest = append(rest, name)
			return
		}
		markers = append(markers, name)
		if ends, ok := lockExpiry(name); ok {
			locked = true
			locksExpired = locksExpired && v.cfg.Now().After(ends)
		}
	}
	for name, o := range l.objects {
		visit(name, o)
	}
	for name, o := range l.partial {
		if _, whole := l.objects[name]; !whole {
			dropping = dropping || (name == dropName && committed)
			visit(name, o)
		}
	}
	// An uncommitted upload is dead once it has been unlocked and idle for gracePeriod, or once its
	// process is gone.
	mayBeUploading := func() bool { return (!locksExpired || v.cfg.Now().Sub(newest) < gracePeriod) && !uploaderGone() }
	switch {
	case committed && !dropping && locked && locksExpired:
		return markers // the upload finished, and only its expired locks remain
	case committed, !dropping && !locked: // Prune decides about committed backups, and orphans are never touched
		return nil
	case dropping:
		return append(rest, markers...)
	case inCatalogue, mayBeUploading():
		return nil
	}
	return append(rest, markers...)
}

// deleteObjects deletes a backup's objects in order and stops at the first error, so that a marker file
// is never deleted before the objects that it covers.
func deleteObjects(ctx context.Context, t target.Target, id string, names []string) (int, error) {
	for i, name := range names {
		if err := t.Delete(ctx, key(id, name)); err != nil {
			return i, err
		}
	}
	return len(names), nil
}
