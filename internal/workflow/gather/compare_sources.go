package gather

import (
	"context"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// compareSources reads the objects of some sources on their hosts, and compares them.
func compareSources(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, facts cluster.Facts, sources []string) cluster.Comparisons {
	ctx, cancel := context.WithTimeout(ctx, 3*w.ObserveTimeout()) // a WAL may have to be replayed first
	defer cancel()
	notice := time.AfterFunc(workflow.ProgressDelay, func() { w.Progress.Print("comparing the objects of %s …", strings.Join(sources, ", ")) })
	defer notice.Stop()
	objects := wait.Parallel(sources, func(id string) cluster.Known[cluster.Contents] {
		return cluster.From(fleet.Digests(ctx, facts, cluster.ParseSource(id)))
	})
	return diagnose.Compare(facts, sources, objects)
}
