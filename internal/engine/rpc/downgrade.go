package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/downgrade"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

const methodDowngrade = "propose-downgrade"

type downgradeParams struct {
	request
	Setup downgrade.Setup `json:"setup"`
}

// ProposeDowngrade returns the changes that give the host the setup of a backup.
func (h *Host) ProposeDowngrade(ctx context.Context, cfg cluster.Config, s downgrade.Setup) (hostfiles.Downgrade, error) {
	return ask[hostfiles.Downgrade](ctx, h, methodDowngrade, downgradeParams{h.request(cfg), s.For(h.Name)})
}

func serveDowngrade(ctx context.Context, p downgradeParams, _ func(transport.Progress)) (any, error) {
	proposal, err := downgrade.Propose(ctx, setup.Host{Config: p.Config, Name: p.Host}, p.Setup)
	if n, _ := p.Config.Node(p.Host); err == nil && len(p.Config.Manifests(p.Host)) > 0 {
		return downgrade.WithImages(ctx, proposal, n, p.Setup)
	}
	return proposal, err
}
