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
	question
	recreate.Question
}

// trySize is how much one question may hold, in bytes: it travels as a single message.
const trySize = 2 << 20

// Try asks the host's API server what would become of objects; it writes nothing. They may
// be secrets.
func (h *Host) Try(ctx context.Context, cfg cluster.Config, q recreate.Question) (recreate.Answer, error) {
	all := q.Objects
	var out recreate.Answer
	for first := true; first || len(all) > 0; first = false {
		n, size := 0, 0
		for n < len(all) && (n == 0 || size < trySize) {
			b, err := json.Marshal(all[n].Body)
			if err != nil {
				return out, i18n.Errorf("try %s: %w", all[n].Ref, err)
			}
			size += len(b)
			n++
		}
		var part recreate.Answer
		q.Objects = all[:n]
		if err := h.call(ctx, methodTry, tryParams{h.question(cfg), q}, &part, nil); err != nil {
			return out, err
		}
		all, q.Gone, out.System = all[n:], part.Gone, part.System
		out.Tried, out.Gone = append(out.Tried, part.Tried...), part.Gone
	}
	return out, nil
}

func try(ctx context.Context, p tryParams, _ func(transport.Progress)) (any, error) {
	c, err := p.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return recreate.Ask(c).Try(ctx, p.Question)
}
