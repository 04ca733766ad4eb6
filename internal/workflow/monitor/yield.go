package monitor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// watchInterval is how often a read that is under way checks for a running case.
const watchInterval = time.Second / 2

// ErrCaseRunning reports that a read was skipped or canceled, so that it does not delay a case.
var ErrCaseRunning = i18n.Errorf("the cluster is not read until the running case has ended")

// Reader reads something from a cluster.
type Reader[T any] func(context.Context, *workflow.Workflow, *rpc.Fleet) (T, error)

// Read calls read with a workflow that requests no hashes. It fails with ErrCaseRunning if a case
// is running, or starts before read returns.
func Read[T any](ctx context.Context, w *workflow.Workflow, read Reader[T]) (none T, _ error) {
	cfg, err := w.Config()
	if err != nil {
		return none, err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return none, err
	}
	defer fleet.Close()
	var value T
	if yieldToCase(ctx, w.Cases, fleet, func(ctx context.Context) { value, err = read(ctx, withoutHashes(*w), fleet) }).Running {
		return none, ErrCaseRunning
	}
	return value, err
}

// withoutHashes turns off the hashing of the members' data, which stalls writes.
func withoutHashes(w workflow.Workflow) *workflow.Workflow {
	w.Hashes = observe.HashNone
	return &w
}

// yieldToCase calls read, and returns the cluster's latest case on this machine or another. If that
// case is running, read was skipped or canceled.
func yieldToCase(ctx context.Context, casesDir string, fleet *rpc.Fleet, read func(context.Context)) Case {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cfg := fleet.Config // a diagnosis may replace it
	finders, found := findMirroredCases(ctx, fleet)
	finders = slices.Insert(finders, 0, func(context.Context) Case { return localCase(casesDir, cfg) })
	found = slices.Insert(found, 0, localCase(casesDir, cfg))
	if c := latest(found...); c.Running {
		return c
	}
	var watchers sync.WaitGroup
	for i, find := range finders {
		watchers.Go(func() {
			for wait.Sleep(ctx, watchInterval) == nil {
				if c := find(ctx); c.Running {
					found[i] = c
					cancel()
				}
			}
		})
	}
	read(ctx)
	cancel()
	watchers.Wait()
	return latest(found...)
}

// caseFinder returns the latest case in one place.
type caseFinder func(context.Context) Case

// findMirroredCases returns a finder and its first result for each control plane host that responds.
func findMirroredCases(ctx context.Context, fleet *rpc.Fleet) (finders []caseFinder, found []Case) {
	ctx, cancel := timelimit.WithTimeout(ctx, mirrorTimeout)
	defer cancel()
	var mu sync.Mutex
	var logins sync.WaitGroup
	for _, h := range fleet.Hosts() {
		if h.Gone || !fleet.Config.IsControlPlane(h.Name) {
			continue
		}
		logins.Go(func() {
			client, err := h.Client(ctx)
			if err != nil {
				return // the diagnosis reports the host
			}
			c := mirroredCase(ctx, client)
			mu.Lock()
			defer mu.Unlock()
			finders, found = append(finders, func(ctx context.Context) Case { return mirroredCase(ctx, client) }), append(found, c)
		})
	}
	logins.Wait()
	return finders, found
}
