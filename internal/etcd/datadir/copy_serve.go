package datadir

import (
	"context"

	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
)

// ServeCopy runs the embedded etcd on a restored copy until the process exits, and returns its URL.
// It disables authentication, so the process must run in an isolated network.
func ServeCopy(ctx context.Context, member RestoreMember) (string, error) {
	cfg, _ := embeddedConfig(member, member.PeerURLs[0])
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewExample(zap.IncreaseLevel(zap.PanicLevel)))
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return "", err
	}
	select {
	case <-e.Server.ReadyNotify():
		e.Server.AuthStore().AuthDisable()
		return "http://" + e.Clients[0].Addr().String(), nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
