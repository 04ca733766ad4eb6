package gather

import (
	"context"
	"slices"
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
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/unlisted"
)

// addWorkers adds the workers in the source's data to the fleet and the facts. The plan stores them like
// listed hosts, so it can be applied and resumed without another search. A failure only adds a warning.
// If they do not matter for the approval, the plan only names them.
func (g *gathering) addWorkers(ctx context.Context) {
	nodes, err := storedNodes(ctx, g.w, g.fleet, g.Facts, g.Plan.Source)
	if err != nil {
		g.choices.Warnings = []i18n.Text{i18n.Textf("Workers could not be discovered (%s). After the recovery, run `systemctl restart %s` on those that the plan does not show.", err, g.fleet.Config.Profile().WorkerUnit)}
		return
	}
	search := g.w.WorkerSearch(g.fleet, g.choices.Case, g.Facts)
	// Only a loss of data can end the workers' pods, and only a new address changes their files.
	canWait := g.Plan.Loss.None() && len(g.Facts.Config.Moves) == 0
	if names, onlyWorkers := search.Unlisted(nodes); onlyWorkers && canWait {
		g.choices.LateWorkers = action.RestartWorkers{Workers: names, Nodes: nodes}
		return
	}
	found := connectWorkers(ctx, g.w, search, nodes)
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
func FindWorkers(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) (unlisted.Workers, error) {
	facts := fleet.Observe(ctx, time.Now(), workflow.DefaultTimeout, observe.HashNone)
	_, member, _, err := backup.BestLiveMember(ctx, fleet)
	if err != nil {
		return unlisted.Workers{}, err
	}
	return findWorkers(ctx, w, fleet, "", facts, selection.Candidate{Kind: selection.FromSurvivor, DB: member})
}

// findWorkers reads the nodes in a source and connects to them.
func findWorkers(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseName string, f cluster.Facts, source selection.Candidate) (unlisted.Workers, error) {
	nodes, err := storedNodes(ctx, w, fleet, f, source)
	if err != nil {
		return unlisted.Workers{}, err
	}
	return connectWorkers(ctx, w, w.WorkerSearch(fleet, caseName, f), nodes), nil
}

// storedNodes reads the nodes in a source.
func storedNodes(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, f cluster.Facts, source selection.Candidate) ([]cluster.StoredNode, error) {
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

// connectWorkers gets three times as long as an observation, because it logs in to a few hosts at a time.
func connectWorkers(ctx context.Context, w *workflow.Workflow, search unlisted.WorkerSearch, nodes []cluster.StoredNode) unlisted.Workers {
	limit := 3 * w.ObserveTimeout()
	ctx, cancel := timelimit.WithTimeoutCause(ctx, limit, i18n.Errorf("the search for workers ended after %s; increase --budget", limit))
	defer cancel()
	notice := time.AfterFunc(workflow.ProgressDelay, func() { w.Progress.Remark("looking for workers for up to %s …", limit) })
	defer notice.Stop()
	return search.Connect(ctx, nodes)
}
