package workflow

import (
	"context"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/workflow/login"
	"github.com/salvor-project/salvor/internal/workflow/unlisted"
)

// WorkerSearch returns a search for the workers that a fleet lacks. If the fleet is locked, it locks them for caseName.
func (w *Workflow) WorkerSearch(fleet *rpc.Fleet, caseName string, f cluster.Facts) unlisted.WorkerSearch {
	search := unlisted.WorkerSearch{Fleet: fleet, Facts: f, Dialer: &login.Dialer{Transport: w.Transport, Version: w.Version, Timeout: unlisted.LoginTimeout}}
	if fleet.Locked() {
		search.Case = caseName
	}
	return search
}

// provideWorkers lets a run connect to the workers that its plan only names. The caller must call done.
func (w *Workflow) provideWorkers(r *run.Runner) (done func()) {
	var once sync.Once
	var found unlisted.Workers
	r.Workers = func(ctx context.Context, nodes []cluster.StoredNode) ([]*rpc.Host, cluster.Config) {
		once.Do(func() {
			search := w.WorkerSearch(r.Fleet, "", cluster.Facts{})
			search.Case = r.Case.Name()
			for _, h := range r.Fleet.Hosts() { // a resume may have lost some
				if r.Fleet.Config.IsControlPlane(h.Name) {
					search.Facts.Hosts = append(search.Facts.Hosts, cluster.HostFacts{Name: h.Name, Reached: cluster.From(cluster.HostInfo{}, h.Reach(ctx))})
				}
			}
			found = search.Connect(ctx, nodes)
		})
		return found.Hosts, r.Fleet.With(found.Hosts, found.Nodes).Config
	}
	return func() {
		if len(found.Skipped) > 0 {
			w.Progress.Print("Not reached: %s. Run `systemctl restart %s` on each that belongs to this cluster. %s: %s",
				strings.Join(found.Skipped, ", "), r.Fleet.Config.Profile().WorkerUnit, found.Skipped[0], found.Why)
		}
		found.Drop(nil)
	}
}
