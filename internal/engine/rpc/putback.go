package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

const methodBare = "bare"

type bareParams struct {
	question
	Files []hostfiles.Entry `json:"files"`
}

// LookBare tells how files stand to the host, and whether it is bare enough for them.
func (h *Host) LookBare(ctx context.Context, cfg cluster.Config, files []bundle.File) (hostfiles.Bare, error) {
	p := bareParams{question: h.question(cfg)}
	for _, f := range files {
		p.Files = append(p.Files, hostfiles.EntryOf(f))
	}
	var out hostfiles.Bare
	err := h.call(ctx, methodBare, p, &out, nil)
	return out, err
}

func lookBare(ctx context.Context, p bareParams, _ func(transport.Progress)) (any, error) {
	return hostfiles.Look(ctx, p.Config, p.Host, p.Files)
}
