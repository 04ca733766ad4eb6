package login

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh"
)

// headStart is how long a host may be silent before the way through another is tried as well. A host
// that is down then costs one timeout instead of two.
const headStart = 500 * time.Millisecond

// DialFrom is like Dial. If h does not answer this machine, but does answer the host known, that host
// becomes its jump host.
func (d *Dialer) DialFrom(ctx context.Context, known, h cluster.Host) (*rpc.Host, error) {
	direct, err := d.unlistedTransport(h)
	if err != nil {
		return nil, err
	}
	if direct == nil || known.Via != cluster.ViaSSH {
		return d.dial(ctx, h, direct)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	through := h
	through.Jump = append(slices.Clone(known.Jump), known.Address)
	detour, err := d.unlistedTransport(through)
	if err != nil {
		return nil, err
	}
	needsDetour := sync.OnceValue(func() bool { return !direct.Answered() && d.answers(ctx, detour) })
	defer time.AfterFunc(headStart, func() { needsDetour() }).Stop()
	host, err := d.dial(ctx, h, direct)
	if err != nil && !direct.Answered() && needsDetour() {
		return d.dial(ctx, through, detour)
	}
	return host, err
}

// answers reports whether a route leads to an SSH server, even one that refuses the login.
func (d *Dialer) answers(ctx context.Context, t *ssh.Transport) bool {
	ctx, cancel := t.WithTimeout(ctx, d.Timeout)
	defer cancel()
	return t.LogIn(ctx) == nil || t.Answered()
}

// Relay returns the host of cfg that is the last jump host of h, if there is one.
func Relay(cfg cluster.Config, h cluster.Host) (cluster.Host, bool) {
	for _, other := range cfg.Hosts {
		if slices.Equal(h.Jump, append(slices.Clone(other.Jump), other.Address)) {
			return other, true
		}
	}
	return cluster.Host{}, false
}
