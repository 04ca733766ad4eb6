package rpc

import (
	"context"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

const methodTry = "objects.try"

type tryParams struct {
	request
	recreate.Question
}

// maxTryBytes limits the size of the objects in one request, which is sent as a single message.
const maxTryBytes = 2 << 20

// Try checks with the host's API server what recreating the objects would do. It writes nothing. The
// objects may contain secrets.
func (h *Host) Try(ctx context.Context, cfg cluster.Config, q recreate.Question) (recreate.Answer, error) {
	remaining := q.Objects
	var out recreate.Answer
	for first := true; first || len(remaining) > 0; first = false { // send batches; one even without objects
		n, size := 0, 0
		for n < len(remaining) && (n == 0 || size < maxTryBytes) {
			b, err := json.Marshal(remaining[n].Body)
			if err != nil {
				return out, i18n.Errorf("encode %s: %w", remaining[n].Ref, err)
			}
			size += len(b)
			n++
		}
		var part recreate.Answer
		q.Objects = remaining[:n]
		if err := h.call(ctx, methodTry, tryParams{h.request(cfg), q}, &part, nil); err != nil {
			return out, err
		}
		remaining, q.Gone, out.System = remaining[n:], part.Gone, part.System
		out.Tried, out.Gone = append(out.Tried, part.Tried...), part.Gone
	}
	return out, nil
}

func serveTry(ctx context.Context, p tryParams, _ func(transport.Progress)) (any, error) {
	c, err := p.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return recreate.NewAPI(c).Try(ctx, p.Question)
}
