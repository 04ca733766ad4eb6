package local

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/host/node"
)

// usageTimeout limits the search for what fills the file systems.
const usageTimeout = 3 * time.Second

// usage finds what fills those of the file systems that are full.
func (h localHost) usage(ctx context.Context, all []cluster.Known[cluster.FileSystem]) (out []cluster.DiskUsage) {
	limit := usageTimeout
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var data []string
	for _, m := range h.members() {
		data = append(data, node.Resolve(m.DataDir), node.Resolve(m.WAL()))
	}
	for _, f := range all {
		point := f.Value.MountPoint
		counted := slices.ContainsFunc(out, func(u cluster.DiskUsage) bool { return u.MountPoint == point })
		if f.OK && f.Value.TooFullToStart() && f.Value.Role != "snapshots" && point != "" && !counted {
			out = append(out, diskspace.Usage(ctx, point, f.Value.LacksInodes(), data))
		}
	}
	return out
}
