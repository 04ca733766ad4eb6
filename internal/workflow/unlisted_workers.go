package workflow

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/workflow/login"
	"github.com/salvor-project/salvor/internal/workflow/unlisted"
)

// addWorkers adds the workers in the source's data to the fleet and the facts. The plan stores them like
// listed hosts, so it can be applied and resumed without another search. A failure only adds a warning.
// If they do not matter for the approval, the plan only names them.
func (g *gathering) addWorkers(ctx context.Context) {
	nodes, err := g.w.storedNodes(ctx, g.fleet, g.Facts, g.Plan.Source)
	if err != nil {
		g.choices.Warnings = []i18n.Text{i18n.Textf("Workers could not be discovered (%s). After the recovery, run `systemctl restart %s` on those that the plan does not show.", err, g.fleet.Config.Profile().WorkerUnit)}
		return
	}
	search := g.w.workerSearch(g.fleet, g.choices.Case, g.Facts)
	// Only a loss of data can end the workers' pods, and only a new address changes their files.
	canWait := g.Plan.Loss.None() && len(g.Facts.Config.Moves) == 0
	if names, onlyWorkers := search.Unlisted(nodes); onlyWorkers && canWait {
		g.choices.LateWorkers = action.RestartWorkers{Workers: names, Nodes: nodes}
		return
	}
	found := g.w.connectWorkers(ctx, search, nodes)
	g.choices.Warnings = found.Warnings()
	if len(found.Hosts) == 0 {
		return
	}
	before := *g
	g.dropWorkers = func(cause error) {
		found.Drop(cause)
		*g = before
		g.choices.Warnings = found.Warnings()
	}
	g.fleet = g.fleet.With(found.Hosts, found.Nodes)
	g.observeAdded(ctx)
}

// observeAdded extends the facts to the workers that were added to the fleet. It observes the other
// hosts again only if a worker has etcd data, which the members must be compared with.
func (g *gathering) observeAdded(ctx context.Context) {
	listed := len(g.Facts.Hosts)
	g.Facts = g.observer().ObserveAdded(ctx, g.Facts, g.w.ObserveTimeout())
	hasData := func(h cluster.HostFacts) bool { return len(h.Snapshots)+len(h.Copies) > 0 }
	if slices.ContainsFunc(g.Facts.Hosts[listed:], hasData) {
		g.observe(ctx)
	}
}

// FindWorkers connects to the workers that a running member's data names and the fleet lacks.
func (w *Workflow) FindWorkers(ctx context.Context, fleet *rpc.Fleet) (unlisted.Workers, error) {
	facts := fleet.Observe(ctx, time.Now(), DefaultTimeout, observe.HashNone)
	_, member, _, err := backup.BestLiveMember(ctx, fleet)
	if err != nil {
		return unlisted.Workers{}, err
	}
	return w.findWorkers(ctx, fleet, "", facts, selection.Candidate{Kind: selection.FromSurvivor, DB: member})
}

// findWorkers reads the nodes in a source and connects to them.
func (w *Workflow) findWorkers(ctx context.Context, fleet *rpc.Fleet, caseName string, f cluster.Facts, source selection.Candidate) (unlisted.Workers, error) {
	nodes, err := w.storedNodes(ctx, fleet, f, source)
	if err != nil {
		return unlisted.Workers{}, err
	}
	return w.connectWorkers(ctx, w.workerSearch(fleet, caseName, f), nodes), nil
}

// storedNodes reads the nodes in a source.
func (w *Workflow) storedNodes(ctx context.Context, fleet *rpc.Fleet, f cluster.Facts, source selection.Candidate) ([]cluster.StoredNode, error) {
	ctx, cancel := timelimit.WithTimeout(ctx, 3*w.ObserveTimeout())
	defer cancel()
	name, db := dbOf(f, source)
	from := discover.NodeSource{DB: db}
	if m, ok := f.Member(source.DB); ok && source.Kind == selection.FromSurvivor && source.Base == nil {
		from.Member, from.Live = m.Name, m.Live.OK
	}
	h, err := fleet.Host(name)
	if err != nil {
		return nil, err
	}
	return h.StoredNodes(ctx, f.Config, from)
}

func (w *Workflow) workerSearch(fleet *rpc.Fleet, caseName string, f cluster.Facts) unlisted.WorkerSearch {
	search := unlisted.WorkerSearch{Fleet: fleet, Facts: f, Dialer: &login.Dialer{Transport: w.Transport, Version: w.Version, Timeout: unlisted.LoginTimeout}}
	if fleet.Locked() {
		search.Case = caseName
	}
	return search
}

// connectWorkers gets three times as long as an observation, because it logs in to a few hosts at a time.
func (w *Workflow) connectWorkers(ctx context.Context, search unlisted.WorkerSearch, nodes []cluster.StoredNode) unlisted.Workers {
	limit := 3 * w.ObserveTimeout()
	ctx, cancel := timelimit.WithTimeoutCause(ctx, limit, i18n.Errorf("the search for workers ended after %s; increase --budget", limit))
	defer cancel()
	notice := time.AfterFunc(progressDelay, func() { w.Progress.Remark("looking for workers for up to %s …", limit) })
	defer notice.Stop()
	return search.Connect(ctx, nodes)
}

// provideWorkers lets a run connect to the workers that its plan only names. The caller must call done.
func (w *Workflow) provideWorkers(r *run.Runner) (done func()) {
	var once sync.Once
	var found unlisted.Workers
	r.Workers = func(ctx context.Context, nodes []cluster.StoredNode) ([]*rpc.Host, cluster.Config) {
		once.Do(func() {
			search := w.workerSearch(r.Fleet, "", cluster.Facts{})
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
