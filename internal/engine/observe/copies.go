package observe

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// copiesTold is how many data dirs that are no member's are looked at, the newest.
const copiesTold = 12

// readCopies reads the data dirs that somebody has copied or moved away: a glance at
// each, then all of them, the most advanced first, as long as there is time.
func (m machine) readCopies(ctx context.Context, all []copied) []cluster.CopyFacts {
	all = all[:min(len(all), copiesTold)]
	out := make([]cluster.CopyFacts, len(all))
	for i, c := range all {
		d, ok := patiently(ctx, func() (cluster.Known[cluster.DataDir], bool) {
			return cluster.From(datadir.InspectFolder(ctx, c.path, "", true)), true
		})
		if !ok {
			d = tooLate[cluster.DataDir]()
		}
		out[i] = cluster.CopyFacts{Path: c.path, PathBytes: cluster.Inexact(c.path), Disk: d, Stray: c.stray, Bare: c.bare}
	}
	slices.SortStableFunc(out, func(a, b cluster.CopyFacts) int {
		x, y := a.Disk.Value.Log.Value, b.Disk.Value.Log.Value
		switch {
		case x.ReachTerm != y.ReachTerm:
			return int(max(-1, min(1, int64(y.ReachTerm)-int64(x.ReachTerm))))
		default:
			return int(max(-1, min(1, int64(y.ReachIndex)-int64(x.ReachIndex))))
		}
	})
	for i := range out {
		if ctx.Err() != nil {
			break
		}
		c := &out[i]
		whole := gently(ctx, tooLate[cluster.DataDir](), func() cluster.Known[cluster.DataDir] {
			return plainly(ctx, cluster.From(datadir.InspectFolder(ctx, c.Path, "", false)))
		})
		if whole.OK {
			c.Disk = whole
		}
	}
	m.scanCopies(ctx, out)
	return out
}

// scanCopies reads the objects of the copies. Only they show how old a copy is, because copying
// changes the times of its files. All copies share the time that one scan may take.
func (m machine) scanCopies(ctx context.Context, copies []cluster.CopyFacts) {
	ctx, cancel := context.WithTimeout(ctx, hazardBudget)
	defer cancel()
	for i, c := range copies {
		if c.Disk.Value.DB.OK && len(c.Disk.Value.Damage) == 0 {
			copies[i].Hazards = m.readHazards(ctx, datadir.ObjectsOf(c.DB())).hazards
		}
	}
}
