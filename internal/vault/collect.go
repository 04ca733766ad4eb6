package vault

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// leftAlone is how long nothing of an interrupted upload is touched.
const leftAlone = 24 * time.Hour

// Collected is what was removed of one interrupted backup.
type Collected struct {
	Backup, Target string
	Objects        int
	Err            error
}

// Collect removes what interrupted uploads and prunes left: parts without a
// manifest whose lock has ended and that nothing was written to for a day, or whose
// process is known to be gone, and the rest of what a prune began. A copy that Complete can finish stays.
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
			names := v.leftovers(l, alive, func() bool { return deserted(ctx, t, id, l) })
			if len(names) == 0 {
				continue
			}
			n, err := remove(ctx, t, id, names)
			done = append(done, Collected{id, t.Name(), n, err})
		}
	}
	return done, ctx.Err()
}

// leftovers lists what may go of a backup's folder, marks last. Alive: the
// backup exists on some target. Deserted: nobody is left who uploads it.
func (v *Vault) leftovers(l *listing, alive bool, deserted func() bool) []string {
	_, committed := l.objects[manifestName]
	_, dropping := l.objects[dropName]
	var marks, rest []string
	ended, locked := true, false
	newest := time.Time{}
	look := func(name string, o target.Object) {
		newest = later(newest, o.Modified)
		if !isMark(name) {
			rest = append(rest, name)
			return
		}
		marks = append(marks, name)
		if ends, ok := lockEnds(name); ok {
			locked = true
			ended = ended && v.cfg.Now().After(ends)
		}
	}
	for name, o := range l.objects {
		look(name, o)
	}
	for name, o := range l.partial {
		if _, whole := l.objects[name]; !whole {
			dropping = dropping || (name == dropName && committed)
			look(name, o)
		}
	}
	switch {
	case committed && !dropping && locked && ended:
		return marks // an upload that was done
	case committed, !dropping && !locked: // whole, Prune's to decide, or an orphan
		return nil
	case dropping:
		return append(rest, marks...)
	case alive, (!ended || v.cfg.Now().Sub(newest) < leftAlone) && !deserted():
		return nil
	}
	return append(rest, marks...)
}

// remove deletes objects of a backup in this order and stops at an error, so
// that marks outlive what they mark.
func remove(ctx context.Context, t target.Target, id string, names []string) (int, error) {
	for i, name := range names {
		if err := t.Delete(ctx, key(id, name)); err != nil {
			return i, err
		}
	}
	return len(names), nil
}
