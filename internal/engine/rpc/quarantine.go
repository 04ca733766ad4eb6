package rpc

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/quarantine/survey"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

// Quarantine asks the host to propose a quarantine for data that is stored there.
func (h *Host) Quarantine(ctx context.Context, cfg cluster.Config, q survey.Question) (quarantine.Proposal, error) {
	return callWith[quarantine.Proposal](ctx, h, cfg, methodQuarantine, q)
}

func serveQuarantine(ctx context.Context, p subjectRequest[survey.Question], _ func(transport.Progress)) (any, error) {
	q := p.Subject
	n, _ := p.Config.Node(p.Host)
	proposal, err := survey.Run(ctx, q, n.API != "")
	if err == nil || q.Member == "" && q.Salvage == nil {
		return proposal, err
	}
	h, err := p.host()
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(h.StatePath()); err != nil {
		return nil, err
	}
	dir, remove, err := durable.MakeTempDir(h.StatePath(), "survey-")
	if err != nil {
		return nil, err
	}
	defer remove()
	q.DB = filepath.Join(dir, "snapshot.db")
	if err := writeSurveyed(ctx, p.Config, q); err != nil {
		return nil, err
	}
	return survey.Run(ctx, q, n.API != "")
}

// writeSurveyed writes the snapshot q.DB, for data that cannot be read where it is.
func writeSurveyed(ctx context.Context, cfg cluster.Config, q survey.Question) error {
	switch {
	case q.Scattered:
		_, err := datadir.RecoverPages(ctx, *q.Salvage, q.DB, nil)
		return err
	case q.Salvage != nil:
		_, err := datadir.Salvage(ctx, *q.Salvage, q.DB, nil)
		return err
	}
	f, err := os.OpenFile(q.DB, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = collect.Snapshot(ctx, cfg, q.Member, f)
	return errors.Join(err, f.Close())
}
