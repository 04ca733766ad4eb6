package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const methodSurvey = "survey"

// Survey discovers the control plane components on the host. It changes nothing.
func (h *Host) Survey(ctx context.Context, o discover.Options) (discover.Found, error) {
	return ask[discover.Found](ctx, h, methodSurvey, o)
}

func serveSurvey(ctx context.Context, o discover.Options, _ func(transport.Progress)) (any, error) {
	return discover.Host(ctx, o)
}
