package snapshots

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// maxCopies is how many copies of data dirs are inspected, newest first.
const maxCopies = 12

// readCopies reads data dirs that an operator has copied or moved aside. It first peeks at each, and
// then reads them in full, the most advanced first, until time runs out.
func (h Host) readCopies(ctx context.Context, all []dataDirCopy) []cluster.CopyFacts {
	all = all[:min(len(all), maxCopies)]
	out := make([]cluster.CopyFacts, len(all))
	for i, c := range all {
		d, ok := withFileTimeout(ctx, func() cluster.Known[cluster.DataDir] {
			return cluster.From(datadir.InspectCopy(ctx, c.path, h.walOfCopy(c.path), true))
		})
		if !ok {
			d = probe.TimedOut[cluster.DataDir]()
		}
		out[i] = cluster.CopyFacts{Path: c.path, PathBytes: cluster.BytesIfInvalidUTF8(c.path), Disk: d, Stray: c.stray, Bare: c.bare,
			Successor: c.leftover.Successor, NeverServed: c.leftover.Built}
	}
	slices.SortStableFunc(out, func(a, b cluster.CopyFacts) int {
		x, y := a.Disk.Value.Log.Value, b.Disk.Value.Log.Value
		return cmp.Or(cmp.Compare(y.ReachTerm, x.ReachTerm), cmp.Compare(y.ReachIndex, x.ReachIndex))
	})
	for i := range out {
		if ctx.Err() != nil {
			break
		}
		c := &out[i]
		whole := probe.AtLowPriority(ctx, probe.TimedOut[cluster.DataDir](), func() cluster.Known[cluster.DataDir] {
			return probe.ExplainTimeout(ctx, cluster.From(datadir.InspectCopy(ctx, c.Path, h.walOfCopy(c.Path), false)))
		})
		if whole.OK {
			c.Disk = whole
		}
	}
	h.scanCopies(ctx, out)
	return out
}

// Leftover is where a case may have moved a data dir aside, or built one.
type Leftover struct {
	Path string
	// Successor is the first revision of the cluster that the case has built. For a built directory that
	// has replaced nothing yet, and for that of a replaced member, it is the revision of the case's source.
	Successor int64
	// Built is true for a directory that the case has built.
	Built bool
}

// ReadLeftovers reads those of the leftovers that exist. Find skips them, because they matter only
// if a member has lost its data.
func (h Host) ReadLeftovers(ctx context.Context, all []Leftover) []cluster.CopyFacts {
	found, _ := withFileTimeout(ctx, func() (found []dataDirCopy) {
		for _, l := range all {
			if bare := isBareMemberDir(l.Path); bare || isMemberDir(filepath.Join(l.Path, "member")) {
				found = append(found, dataDirCopy{path: l.Path, stray: true, bare: bare, leftover: l})
			}
		}
		return found
	})
	return h.readCopies(ctx, found)
}

// walOfCopy returns the WAL directory of a copy whose original has its --wal-dir inside the data dir, or
// "" for the default.
func (h Host) walOfCopy(dir string) string {
	for _, m := range h.Config.Members {
		if below, inside := m.WALBelow(m.DataDir); inside {
			if _, err := os.Stat(filepath.Join(dir, below)); err == nil {
				return filepath.Join(dir, below)
			}
		}
	}
	return ""
}

// scanCopies reads the objects of the copies. Only they show how old a copy is, because copying
// changes the times of its files. All copies share one time limit.
func (h Host) scanCopies(ctx context.Context, copies []cluster.CopyFacts) {
	ctx, cancel := context.WithTimeout(ctx, probe.HazardTimeout(ctx))
	defer cancel()
	for i, c := range copies {
		if c.Disk.Value.DB.OK && len(c.Disk.Value.Damage) == 0 {
			copies[i].Hazards = probe.Hazards(ctx, datadir.ObjectsOf(c.DB()), h.HazardInputs).Hazards
		}
	}
}
