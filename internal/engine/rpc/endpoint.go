package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// dial connects to the host. If its SSH address is the API's endpoint, dial also checks which host answers.
// That address may have moved, and the host key does not tell cloned machines apart.
func (h *Host) dial(ctx context.Context) (*transport.Client, error) {
	c, err := transport.Dial(ctx, h.transport, h.options)
	if h.atEndpointOf == nil {
		return c, err
	}
	cfg := *h.atEndpointOf
	if err == nil {
		if err = checkNotAnotherHost(cfg, h.Name, c.Hello().Hostname); err == nil {
			return c, nil
		}
		_ = c.Close()
	}
	return nil, i18n.Errorf("%w; the SSH address of %s is the API's endpoint, which can move: set its hosts[].address to %s", err, h.Name, cfg.OwnAddress(h.Name))
}

// checkNotAnotherHost accepts any hostname that is not another host's, because names in a configuration are free.
func checkNotAnotherHost(cfg cluster.Config, host, hostname string) error {
	for _, other := range cfg.Hosts {
		if cfg.HasName(other.Name, hostname) && !cfg.HasName(host, hostname) {
			return i18n.Errorf("the address of %s leads to %s", host, other.Name)
		}
	}
	return nil
}
