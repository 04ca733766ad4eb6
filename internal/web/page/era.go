package page

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

// mirrorInterval is how often the hosts are asked for cases while a page of their cluster is open.
const mirrorInterval = 10 * time.Second

// eras follows the cases of each cluster, wherever they run.
type eras struct {
	mirrors *Cache[monitor.Case]
	mu      sync.Mutex
	// mirrored has the latest case that any host has shown, by cluster ID. It must outlast a host that stops
	// responding, or the views from before that case would return.
	mirrored map[string]monitor.Case
}

func newEras(loader *Loader) *eras {
	return &eras{mirrors: NewCache[monitor.Case](loader, CacheLimits{Interval: mirrorInterval, Entries: 16, Loads: 4}), mirrored: map[string]monitor.Case{}}
}

// of identifies a cluster's latest case, and whether it has ended.
func (e *eras) of(c Cluster) string {
	if c.Workflow == nil {
		return ""
	}
	last, _ := monitor.LatestLocalCase(c.Workflow()) // the page reports an unreadable configuration
	if !last.Running {
		if mirrored := e.latestMirrored(c); mirrored.Active.After(last.Active) {
			last = mirrored
		}
	}
	if last.Running {
		return last.Name
	}
	return fmt.Sprint(last.Name, " ended ", last.Active.UnixNano())
}

func (e *eras) latestMirrored(c Cluster) monitor.Case {
	found := e.mirrors.Get(c.ID, func(ctx context.Context) (monitor.Case, error) { return monitor.LatestMirroredCase(ctx, c.Workflow()) }).Value
	e.mu.Lock()
	defer e.mu.Unlock()
	if !found.Active.Before(e.mirrored[c.ID].Active) {
		e.mirrored[c.ID] = found
	}
	return e.mirrored[c.ID]
}
