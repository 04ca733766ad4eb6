package gather

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// maxOutageWorkers limits the workers that a repair adds. Those that fail come first, and the next run takes the others.
const maxOutageWorkers = 20

// addWorkersForOutage adds workers to the fleet and the facts, so that they are diagnosed, repaired and
// tested, and can supply images. A failure only adds a warning.
func (g *gathering) addWorkersForOutage(ctx context.Context) {
	wanted := g.Diagnosis.WantedWorkers(g.Facts)
	g.Facts.WorkersSought = true
	nodes, err := storedNodes(ctx, g.w, g.fleet, g.Facts, selection.Candidate{Kind: selection.FromSurvivor, DB: memberWithNodes(g.Facts)})
	if err != nil {
		g.w.Progress.Remark("Workers could not be discovered: %v", err)
		return
	}
	rank := func(n cluster.StoredNode) int {
		return slices.Index([]bool{n.ControlPlane, slices.Contains(wanted, n.Name), true}, true)
	}
	slices.SortStableFunc(nodes, func(a, b cluster.StoredNode) int { return rank(a) - rank(b) })
	nodes = nodes[:min(len(nodes), len(g.Facts.Config.Kubernetes.Nodes)+maxOutageWorkers)]
	found := connectWorkers(ctx, g.w, g.w.WorkerSearch(g.fleet, g.choices.Case, g.Facts), nodes)
	if len(found.Skipped) > 0 {
		g.w.Progress.Remark("%s could not be examined: %v", found.Skipped[0], found.Why)
	}
	if len(found.Hosts) > 0 {
		g.fleet = g.fleet.With(found.Hosts, found.Nodes)
		g.fleet.Config.Inquiry.Images = g.Diagnosis.WantedImages(g.Facts)
		g.observeAdded(ctx)
	}
}

// memberWithNodes returns a member from which the Nodes can be read, preferably one that is running.
func memberWithNodes(f cluster.Facts) (name string) {
	for _, m := range f.Config.Members {
		switch seen, _ := f.Member(m.Name); {
		case seen.Live.OK:
			return m.Name
		case seen.Disk.Value.DB.OK:
			name = m.Name
		}
	}
	return name
}

// awaitEvidence observes again after a pause.
func (g *gathering) awaitEvidence(ctx context.Context) error {
	const pause = 2 * time.Second
	if g.Waited++; g.Waited == 1 {
		g.w.Progress.Print("some programs are still starting; waiting to see whether they work …")
	}
	if err := wait.Sleep(ctx, pause); err != nil {
		return err
	}
	g.observe(ctx)
	return nil
}
