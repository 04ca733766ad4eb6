package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// Host is the client for one host in the configuration. It connects on first use, and reconnects if
// the connection breaks.
type Host struct {
	cluster.Host
	transport transport.Transport
	options   transport.DialOptions
	// atEndpointOf is the host's configuration if its SSH address is the API's endpoint, and otherwise nil.
	atEndpointOf *cluster.Config

	mu     sync.Mutex
	client *transport.Client
	owner  *transport.Owner // set while the host is locked
	held   []string         // the directories of Hold that are not kept yet
}

// New returns a Host without connecting to it.
func New(h cluster.Host, t transport.Transport, version string) *Host {
	return &Host{Host: h, transport: t, options: transport.DialOptions{Host: h.Name, Version: version, StateDir: h.StatePath()}}
}

// IsRemote reports whether the host is reached over a network, which can fail silently.
func (h *Host) IsRemote() bool { return h.Via == cluster.ViaSSH }

// Client returns the connection, and dials if there is none or it is broken. If the host was locked,
// it is locked again on the new connection.
func (h *Host) Client(ctx context.Context) (*transport.Client, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.client != nil {
		select {
		case <-h.client.Broken():
			_ = h.client.Close()
			h.client = nil
		default:
			return h.client, nil
		}
	}
	c, err := h.dial(ctx)
	if err != nil {
		return nil, err
	}
	if h.owner != nil {
		if err := relock(ctx, c, *h.owner); err != nil {
			_ = c.Close()
			return nil, err
		}
	}
	h.client = c
	return c, nil
}

// relock takes a lock again on a new connection. It retries because the server of the broken
// connection holds the lock until it notices that its client is gone.
func relock(ctx context.Context, c *transport.Client, owner transport.Owner) error {
	var err error
	for range wait.UpTo(ctx, transport.StaleLockTimeout, 200*time.Millisecond) {
		err = c.Lock(ctx, owner)
		var held *transport.LockedError
		heldByUs := errors.As(err, &held) && held.Owner.PID == owner.PID && held.Owner.Hostname == owner.Hostname && held.Owner.Case == owner.Case
		if !heldByUs {
			return err
		}
	}
	return errors.Join(err, ctx.Err())
}

// Lock takes the host's lock for as long as this Host is open.
func (h *Host) Lock(ctx context.Context, owner transport.Owner) error {
	c, err := h.Client(ctx)
	if err != nil {
		return err
	}
	if err := c.Lock(ctx, owner); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.owner = &owner
	return nil
}

// Locked reports whether Lock has succeeded, so that a run can change the host.
func (h *Host) Locked() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.owner != nil
}

// Close closes the connection and releases the lock.
func (h *Host) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.owner, h.held = nil, nil
	if h.client == nil {
		return nil
	}
	err := h.client.Close()
	h.client = nil
	return err
}

func (h *Host) call(ctx context.Context, method string, params, result any, progress func(transport.Progress)) error {
	c, err := h.Client(ctx)
	if err != nil {
		return err
	}
	return c.Call(ctx, method, params, result, progress)
}

// ask calls a method on a host and returns its result.
func ask[A any](ctx context.Context, h *Host, method string, params any) (answer A, err error) {
	err = h.call(ctx, method, params, &answer, nil)
	return answer, err
}
func (h *Host) request(cfg cluster.Config) request { return newRequest(cfg, h.Name) }

// Reach connects to the host.
func (h *Host) Reach(ctx context.Context) error {
	_, err := h.Client(ctx)
	return err
}

// Spoke reports whether the host has ever sent any data. A host that accepts connections and then
// hangs has not. It is always true for the local host.
func (h *Host) Spoke() bool {
	t, ok := h.transport.(interface{ Spoke() bool })
	return !ok || t.Spoke()
}

// Travels reports whether the Salvor binary is being uploaded to the host, and the progress so far.
func (h *Host) Travels() (moved int64, travels bool) {
	t, ok := h.transport.(interface{ Travels() (int64, bool) })
	if !ok {
		return 0, false
	}
	return t.Travels()
}

// Changes counts the changes that each member on the host has after each of the revisions.
func (h *Host) Changes(ctx context.Context, cfg cluster.Config, since []int64) (map[string][]cluster.Changes, error) {
	return ask[map[string][]cluster.Changes](ctx, h, methodChanges, changesParams{h.request(cfg), since})
}

// HashDB returns the hash of a stopped member's db at its newest revision.
func (h *Host) HashDB(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.HashKV], error) {
	a, err := h.Probe(ctx, cfg, ProbeRequest{Member: member, HashDB: true})
	return a.Hash, err
}

// HashAt asks a live member of the host for its hash at a revision.
func (h *Host) HashAt(ctx context.Context, cfg cluster.Config, member string, revision int64) (cluster.HashKV, error) {
	a, err := h.Probe(ctx, cfg, ProbeRequest{Member: member, HashAt: revision})
	if err != nil {
		return cluster.HashKV{}, err
	}
	if !a.Hash.OK {
		return cluster.HashKV{}, a.Hash.Explain().Err()
	}
	return a.Hash.Value, nil
}

// Live returns the current status of a running member on the host.
func (h *Host) Live(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.LiveMember], error) {
	a, err := h.Probe(ctx, cfg, ProbeRequest{Member: member, Live: true})
	return a.Live, err
}

// Glance does a quick inspection of the data dir of a member on the host.
func (h *Host) Glance(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.DataDir], error) {
	a, err := h.Probe(ctx, cfg, ProbeRequest{Member: member, Files: true})
	return a.Files, err
}

// Connected reports whether the host has a working connection. It never waits, and returns false
// while another call is obtaining the connection.
func (h *Host) Connected() bool {
	if !h.mu.TryLock() {
		return false
	}
	defer h.mu.Unlock()
	if h.client == nil {
		return false
	}
	select {
	case <-h.client.Broken():
		return false
	default:
		return true
	}
}

// Probe runs the requested checks on a member on the host.
func (h *Host) Probe(ctx context.Context, cfg cluster.Config, r ProbeRequest) (ProbeAnswer, error) {
	return ask[ProbeAnswer](ctx, h, methodProbe, probeParams{h.request(cfg), r})
}

// Done checks whether an action has already taken effect. It changes nothing.
func (h *Host) Done(ctx context.Context, cfg cluster.Config, caseName string, a action.Action) (action.State, json.RawMessage, error) {
	p, err := NewActionParams(cfg, h.Name, caseName, a)
	if err != nil {
		return action.Unsure, nil, err
	}
	var r doneResult
	if err := h.call(ctx, methodDone, p, &r, nil); err != nil {
		return action.Unsure, nil, err
	}
	return r.State, r.Result, nil
}

// NewActionParams returns the request parameters for an action on a host.
func NewActionParams(cfg cluster.Config, hostName, caseName string, a action.Action) (ActionParams, error) {
	b, err := json.Marshal(a)
	if err != nil {
		return ActionParams{}, i18n.Errorf("encode action %s: %w", a.Kind(), err)
	}
	return ActionParams{newRequest(cfg, hostName), caseName, a.Kind(), b}, nil
}
