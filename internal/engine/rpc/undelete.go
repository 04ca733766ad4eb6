package rpc

import (
	"context"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

const methodTry = "objects.try"

type tryParams struct {
	request
	recreate.Question
}

// Try checks with the host's API server what recreating the objects would do. It writes nothing. The
// objects may contain secrets, and must fit into one message.
func (h *Host) Try(ctx context.Context, cfg cluster.Config, q recreate.Question) (recreate.Answer, error) {
	return ask[recreate.Answer](ctx, h, methodTry, tryParams{h.request(cfg), q})
}

func serveTry(ctx context.Context, p tryParams, _ func(transport.Progress)) (any, error) {
	c, err := p.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return recreate.NewAPI(c).Try(ctx, p.Question)
}

// Object is Get for an object that will be written again. It keeps large integers exact.
func (h *Host) Object(ctx context.Context, cfg cluster.Config, r worklist.Ref) (map[string]any, error) {
	text, err := callWith[json.RawMessage](ctx, h, cfg, methodGet, r.Path())
	if err != nil || len(text) == 0 {
		return nil, err
	}
	return recreate.Decode(text)
}
