package observe

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/datadir"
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
			if c.bare {
				return cluster.From(datadir.InspectBare(ctx, c.path, true)), true
			}
			return cluster.From(datadir.Glance(ctx, c.path, "")), true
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
			if c.Bare {
				return plainly(ctx, cluster.From(datadir.InspectBare(ctx, c.Path, false)))
			}
			return plainly(ctx, cluster.From(datadir.Inspect(ctx, c.Path, "")))
		})
		if whole.OK {
			c.Disk = whole
		}
	}
	return out
}
