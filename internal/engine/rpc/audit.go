package rpc

import (
	"context"
	"io"
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const (
	methodAudit  = "audit"
	goldenSource = "golden"
)

// Audit asks all machines that are not gone.
func (f *Fleet) Audit(ctx context.Context) map[string]cluster.Known[audit.Machine] {
	out := map[string]cluster.Known[audit.Machine]{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, h := range slices.DeleteFunc(slices.Clone(f.hosts), func(h *Host) bool { return h.Gone }) {
		wg.Go(func() {
			m := cluster.From(ask[audit.Machine](ctx, h, f.Config, methodAudit, ""))
			mu.Lock()
			defer mu.Unlock()
			out[h.Name] = m
		})
	}
	wg.Wait()
	return out
}

func auditHere(ctx context.Context, q question, _ func(transport.Progress)) (any, error) {
	return audit.Look(ctx, q.Config, q.Host)
}

// Golden pours a file of the host's offline set; its result is an audit.Stock.
func (h *Host) Golden(ctx context.Context, cfg cluster.Config, file string) (Source, error) {
	return h.pour(ctx, goldenSource, about[string]{h.question(cfg), file})
}

func golden(ctx context.Context, p about[string], w io.Writer) (audit.Stock, error) {
	return audit.Export(ctx, p.Config, p.Host, p.Subject, w)
}
