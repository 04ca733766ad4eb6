package session

import (
	"context"
	"reflect"
	"sync"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/peer"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/remote"
)

// routes is how an invocation reaches the remote hosts.
type routes struct {
	mu sync.Mutex
	// peerKey is set if hosts are reached through their agents. With orSSH, SSH is the second choice.
	peerKey *peer.Key
	orSSH   bool
	// latest has the most recent transport of each host, by name.
	latest map[string]route
}

type route struct {
	host cluster.Host
	via  transport.Transport
}

// Context returns the context for commands, in which vault targets can reach their hosts.
func (sess *Session) Context(ctx context.Context) context.Context {
	sess.command = ctx
	return remote.WithTransports(ctx, sess.vaultTransport)
}

// UseAgents makes new connections go through the agents of the hosts that have one, if cfg has a
// local host and a readable peer key. Agents run no actions, so a repair must not call it.
func (sess *Session) UseAgents(cfg cluster.Config) { sess.setRoutes(cfg, false) }

// PreferAgents is like UseAgents, but falls back to SSH if an agent fails to start a session.
func (sess *Session) PreferAgents(cfg cluster.Config) { sess.setRoutes(cfg, true) }

// UseSSH undoes UseAgents and PreferAgents.
func (sess *Session) UseSSH() { sess.setRoutes(cluster.Config{}, false) }

func (sess *Session) setRoutes(cfg cluster.Config, orSSH bool) {
	key, _ := backup.PeerKey(cfg) // without a key, SSH is used
	if len(cfg.Moves) > 0 {
		key = nil // the agents observe with the old addresses
	}
	r := &sess.routes
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peerKey, r.orSSH, r.latest = key, orSSH, nil
}

// transport returns a new transport for a host. Fleets do not share one, because it records whether
// the host has ever responded.
func (sess *Session) transport(h cluster.Host) (transport.Transport, error) {
	sess.routes.mu.Lock()
	defer sess.routes.mu.Unlock()
	return sess.newTransport(h)
}

// vaultTransport reuses a host's latest transport, and with it the connection and the upload of
// the binary.
func (sess *Session) vaultTransport(h cluster.Host) (transport.Transport, error) {
	if sess.ForcedCommandKey != "" && h.Via == cluster.ViaSSH {
		return nil, i18n.Errorf("this command cannot use a directory on host %s", h.Name)
	}
	sess.routes.mu.Lock()
	defer sess.routes.mu.Unlock()
	if r, ok := sess.routes.latest[h.Name]; ok && reflect.DeepEqual(r.host, h) {
		return r.via, nil
	}
	return sess.newTransport(h)
}

// newTransport must be called with routes.mu held.
func (sess *Session) newTransport(h cluster.Host) (transport.Transport, error) {
	switch h.Via {
	case cluster.ViaLocal:
		return transport.Local{Run: sess.HostServer().Run, Name: h.Name}, nil
	case cluster.ViaChild:
		return transport.Child{Name: h.Name}, nil
	case cluster.ViaSSH:
		t, err := sess.remoteTransport(h)
		if err != nil {
			return nil, err
		}
		if sess.routes.latest == nil {
			sess.routes.latest = map[string]route{}
		}
		sess.routes.latest[h.Name] = route{h, t}
		return t, nil
	}
	return nil, i18n.WithHint(i18n.Errorf("unknown transport %s", h.Via), "use ssh, local or child")
}

func (sess *Session) remoteTransport(h cluster.Host) (transport.Transport, error) {
	if sess.routes.peerKey == nil || h.Agent == "" {
		return sess.SSHTransport(h)
	}
	agent := &peer.Transport{Name: h.Name, Address: h.Agent, Key: sess.routes.peerKey}
	if sess.routes.orSSH {
		if second, err := sess.SSHTransport(h); err == nil {
			return agentOrSSH{second, agent}, nil
		}
	}
	return agent, nil
}

// agentOrSSH tries a host's agent first, and then SSH.
type agentOrSSH struct {
	*ssh.Transport
	agent *peer.Transport
}

func (t agentOrSSH) Spoke() bool { return t.agent.Spoke() || t.Transport.Spoke() }

func (t agentOrSSH) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	s, agentErr := t.agent.Start(ctx, args...)
	if agentErr == nil || ctx.Err() != nil {
		return s, agentErr
	}
	s, err := t.Transport.Start(ctx, args...)
	if err != nil {
		return nil, i18n.Errorf("%w; SSH failed too: %w", agentErr, err)
	}
	return s, nil
}
