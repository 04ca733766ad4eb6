package run

import (
	"context"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

const methodBring = "bring"

const maxBatchBytes = 4 << 20

type bringParams struct {
	Host  cluster.Host  `json:"host"`
	Case  string        `json:"case"`
	Files []bundle.File `json:"files"`
}

// StageFiles copies the contents of files to a host's state directory, from which the case's plan
// installs them. The host removes them unless that plan is approved or saved.
func StageFiles(ctx context.Context, h *rpc.Host, caseName string, files []bundle.File) error {
	if len(files) == 0 {
		return nil
	}
	if _, err := h.Hold(ctx, transport.Hold{Dir: caseName}); err != nil {
		return err
	}
	c, err := h.Client(ctx)
	if err != nil {
		return err
	}
	for len(files) > 0 {
		n := batchLen(files)
		if err := c.Call(ctx, methodBring, bringParams{h.Host, caseName, files[:n]}, nil, nil); err != nil {
			return err
		}
		files = files[n:]
	}
	return nil
}

// batchLen returns the number of files that fit into the next request, which is at least one.
func batchLen(files []bundle.File) int {
	n, bytes := 0, 0
	for n < len(files) && (n == 0 || bytes+len(files[n].Data) <= maxBatchBytes) {
		bytes += len(files[n].Data)
		n++
	}
	return n
}

// stageFiles is the host's side of StageFiles.
func stageFiles(_ context.Context, raw json.RawMessage, _ func(transport.Progress)) (any, error) {
	p, err := transport.Params[bringParams](raw)
	if err == nil {
		err = transport.ValidName(p.Case)
	}
	if err != nil {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("case %q: %w", p.Case, err)}
	}
	return nil, install.Stage(p.Files, plan.FetchedDir(p.Host, p.Case))
}
