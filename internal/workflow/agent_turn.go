package workflow

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/etcd"
)

const (
	turnKey = "/salvor/agent" // in etcd, outside of what Kubernetes uses
	turnTTL = 30 * time.Second
)

func local(h cluster.Host) bool { return h.Via != cluster.ViaSSH }

// here is the configuration as this machine reads it: with its own client
// files.
func here(cfg cluster.Config) cluster.Config {
	if i := slices.IndexFunc(cfg.Hosts, local); i >= 0 {
		return cfg.On(cfg.Hosts[i].Name)
	}
	return cfg
}

// turn is a turn with the connection that holds it.
type turn struct {
	*etcd.Turn
	c *etcd.Client
}

// Fence is that of etcd, in the words of an agent.
func (t turn) Fence(ctx context.Context) (time.Time, error) {
	until, err := t.Turn.Fence(ctx)
	if errors.Is(err, etcd.ErrLost) {
		err = i18n.Errorf("%w: %w", agent.ErrLost, err)
	}
	return until, err
}

func (t turn) End(ctx context.Context) error { return errors.Join(t.Turn.End(ctx), t.c.Close()) }

// takeTurn takes the turn through whichever member answers.
func takeTurn(ctx context.Context, cfg cluster.Config, key, owner string, ttl time.Duration) (agent.Turn, error) {
	var failed []error
	for _, m := range cfg.Members {
		c, err := etcd.Dial(ctx, m.ClientURLs, cfg.Client)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		limit, cancel := context.WithTimeout(ctx, 5*time.Second)
		t, err := c.Take(limit, key, owner, ttl)
		cancel()
		if err == nil {
			return turn{t, c}, nil
		}
		_ = c.Close() // it was only asked
		if errors.Is(err, etcd.ErrTaken) {
			return nil, i18n.Errorf("%w: %w", agent.ErrTaken, err)
		}
		failed = append(failed, err)
	}
	return nil, errors.Join(failed...)
}
