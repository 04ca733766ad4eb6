package rpc

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// observeParams selects the kind of observation.
type observeParams struct {
	request
	Quickly bool `json:"quickly,omitempty"`
	OnlyAPI bool `json:"onlyAPI,omitempty"`
}

var _ observe.QuickAsker = (*Host)(nil)

// Observe gathers the host's facts.
func (h *Host) Observe(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error) {
	return askToObserve[cluster.HostFacts](ctx, h, observeParams{request: h.request(cfg)})
}

// ObserveQuickly calls local.ObserveQuickly on the host.
func (h *Host) ObserveQuickly(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error) {
	return askToObserve[cluster.HostFacts](ctx, h, observeParams{request: h.request(cfg), Quickly: true})
}

// ObserveAPI probes the API servers from the host.
func (h *Host) ObserveAPI(ctx context.Context, cfg cluster.Config) (local.APIFacts, error) {
	return askToObserve[local.APIFacts](ctx, h, observeParams{request: h.request(cfg), OnlyAPI: true})
}

func askToObserve[A any](ctx context.Context, h *Host, p observeParams) (answer A, err error) {
	if _, err := h.Client(ctx); err != nil { // connecting counts against the deadline too
		return answer, err
	}
	if end, ok := ctx.Deadline(); ok {
		p.Within = max(time.Until(end), time.Millisecond)
	}
	return ask[A](ctx, h, methodObserve, p)
}

func serveObserve(version string) transport.Method {
	return method(func(ctx context.Context, p observeParams, _ func(transport.Progress)) (any, error) {
		if p.Within > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, p.Within)
			defer cancel()
		}
		switch {
		case p.OnlyAPI:
			return local.ObserveAPI(ctx, p.Config, p.Host), nil
		case p.Quickly:
			return local.ObserveQuickly(ctx, p.Config, p.Host, version), nil
		}
		return local.Observe(ctx, p.Config, p.Host, version), nil
	})
}
