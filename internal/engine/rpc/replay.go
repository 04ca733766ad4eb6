package rpc

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/replay"
)

const (
	methodLocks    = "replay.locks"
	methodDownload = "replay.download"
	methodReplay   = "replay.finish"
)

type replayParams struct {
	request
	Case string     `json:"case"`
	Job  replay.Job `json:"job"`
}

// Replay has the host run a job, and keep the snapshot among a case's fetched files. unlock returns the
// keys of the files that the job reads.
func (h *Host) Replay(ctx context.Context, cfg cluster.Config, caseName string, j replay.Job, unlock func(crypt.Locks) crypt.FileKeys, progress func(transport.Progress)) (r replay.Result, err error) {
	if _, err := h.Hold(ctx, transport.Hold{Dir: caseName, Snapshot: true}); err != nil {
		return r, err
	}
	locks, err := ask[crypt.Locks](ctx, h, methodLocks, j)
	if err != nil {
		return r, err
	}
	j.Keys = unlock(locks)
	if err := h.call(ctx, methodDownload, replayParams{h.request(cfg), caseName, j}, &locks, progress); err != nil {
		return r, err
	}
	j.Keys = unlock(locks)
	return ask[replay.Result](ctx, h, methodReplay, replayParams{h.request(cfg), caseName, j})
}

func serveLocks(ctx context.Context, j replay.Job, _ func(transport.Progress)) (any, error) {
	return j.Locks(ctx)
}

func (p replayParams) dir() (string, error) {
	h, err := p.host()
	return filepath.Join(h.FetchedPath(), p.Case), cmp.Or(err, transport.ValidName(p.Case))
}

func serveDownload(ctx context.Context, p replayParams, progress func(transport.Progress)) (any, error) {
	dir, err := p.dir()
	if err != nil {
		return nil, err
	}
	return p.Job.Download(ctx, dir, func(done, total int64) {
		progress(transport.Progress{Done: done, Total: total, Unit: transport.Bytes})
	})
}

func serveReplay(ctx context.Context, p replayParams, _ func(transport.Progress)) (any, error) {
	dir, err := p.dir()
	if err != nil {
		return nil, err
	}
	return p.Job.Finish(ctx, dir)
}
