package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const methodSurvey = "survey"

// Survey discovers the control plane components on the host. It changes nothing.
func (h *Host) Survey(ctx context.Context, o config.Options) (config.Found, error) {
	var f config.Found
	err := h.call(ctx, methodSurvey, o, &f, nil)
	return f, err
}

func survey(ctx context.Context, o config.Options, _ func(transport.Progress)) (any, error) {
	return config.Discover(ctx, o)
}
