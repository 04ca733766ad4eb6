package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

const methodCompareFiles = "bare"

type compareFilesParams struct {
	request
	Files []hostfiles.Entry `json:"files"`
}

// CompareFiles compares files with those on the host, and reports whether it is safe to write them.
func (h *Host) CompareFiles(ctx context.Context, cfg cluster.Config, files []bundle.File) (hostfiles.Facts, error) {
	p := compareFilesParams{request: h.request(cfg)}
	for _, f := range files {
		p.Files = append(p.Files, hostfiles.EntryOf(f))
	}
	return ask[hostfiles.Facts](ctx, h, methodCompareFiles, p)
}

func serveCompareFiles(ctx context.Context, p compareFilesParams, _ func(transport.Progress)) (any, error) {
	return hostfiles.Observe(ctx, p.Config, p.Host, p.Files)
}
