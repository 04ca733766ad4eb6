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
		all, err := v.listTarget(ctx, t, backupsKey)
		if err != nil {
			done = append(done, Collected{Target: t.Name(), Err: err})
			continue
		}
		for id, l := range all {
			_, alive := cat.Find(id)
			names := v.leftovers(l, alive, func() bool { return uploadersGone(ctx, t, id, l) })
			if len(names) == 0 {
				continue
			}
			n, err := remove(ctx, t, id, names)
			done = append(done, Collected{id, t.Name(), n, err})
		}
	}
	return done, ctx.Err()
}

// leftovers returns the objects to delete from a backup's directory, with marker files last.
// alive is true if the backup exists on any target. deserted reports whether its uploader is gone.
func (v *Vault) leftovers(l *listing, alive bool, deserted func() bool) []string {
	_, committed := l.objects[manifestName]
	_, dropping := l.objects[dropName]
	var marks, rest []string
	expired, locked := true, false
	newest := time.Time{}
	visit := func(name string, o target.Object) {
		newest = later(newest, o.Modified)
		if !isMarker(name) {
			rest = append(rest, name)
			return
		}
		marks = append(marks, name)
		if ends, ok := lockExpiry(name); ok {
			locked = true
			expired = expired && v.cfg.Now().After(ends)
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
	mayBeUploading := func() bool { return (!expired || v.cfg.Now().Sub(newest) < gracePeriod) && !deserted() }
	switch {
	case committed && !dropping && locked && expired:
		return marks // the upload finished, and only its expired locks remain
	case committed, !dropping && !locked: // Prune decides about committed backups, and orphans are never touched
		return nil
	case dropping:
		return append(rest, marks...)
	case alive, mayBeUploading():
		return nil
	}
	return append(rest, marks...)
}

// remove deletes a backup's objects in order and stops at the first error, so that a marker file
// is never deleted before the objects that it covers.
func remove(ctx context.Context, t target.Target, id string, names []string) (int, error) {
	for i, name := range names {
		if err := t.Delete(ctx, key(id, name)); err != nil {
			return i, err
		}
	}
	return len(names), nil
}
