package agent

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/peer"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/workflow"
)

// peerWait is how long a starting agent waits for the others.
const peerWait = 30 * time.Second

// peerServer serves the other agents. It outlives a reload that keeps its address and key, so that
// their backups and WAL shipping are not interrupted.
type peerServer struct {
	version string
	cfg     atomic.Pointer[cluster.Config]

	address string
	key     *peer.Key
	stop    func() // nil unless it is listening
}

// configure starts, updates or stops the server.
func (s *peerServer) configure(ctx context.Context, cfg cluster.Config) error {
	key, err := backup.PeerKey(cfg)
	if err != nil {
		return err
	}
	s.cfg.Store(&cfg)
	address := cfg.LocalHost().Agent
	if s.stop != nil && key != nil && key.Equal(s.key) && address == s.address {
		return nil
	}
	s.close()
	if key == nil || address == "" {
		return nil
	}
	l, err := peer.Listen(address)
	if err != nil {
		return i18n.Errorf("serve the other agents: %w", err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var serving sync.WaitGroup
	serving.Go(func() { peer.Serve(ctx, l, key, s.command) })
	s.address, s.key, s.stop = address, key, func() { cancel(); serving.Wait() }
	return nil
}

func (s *peerServer) close() {
	if s.stop != nil {
		s.stop()
		s.stop = nil
	}
}

// command is the peer.Handler. It decides what another agent may do on this host.
func (s *peerServer) command(args []string) (peer.Command, error) {
	current := func() cluster.Config { return *s.cfg.Load() }
	switch strings.Join(args[:min(2, len(args))], " ") {
	case "host serve":
		return func(ctx context.Context, rw io.ReadWriter) error {
			return transport.Serve(ctx, rw, rpc.AgentMethods(s.version, current), transport.ServeOptions{Version: s.version, ReadOnly: true})
		}, nil
	case "host pour":
		return func(ctx context.Context, rw io.ReadWriter) error {
			return transport.Command{Version: s.version, Sources: rpc.AgentSources(current())}.Run(ctx, args, rw, rw, io.Discard)
		}, nil
	case "host vault":
		root := args[len(args)-1]
		if !servesDirectory(current(), root) {
			return nil, i18n.Errorf("its salvor.yaml has no vault target with the directory %q on that host", root)
		}
		return func(ctx context.Context, rw io.ReadWriter) error { return remote.Serve(ctx, root, rw) }, nil
	}
	return nil, i18n.Errorf("this operation needs SSH")
}

func servesDirectory(cfg cluster.Config, root string) bool {
	return slices.ContainsFunc(cfg.Vault.Targets, func(t cluster.VaultTarget) bool {
		return t.Dir == root && slices.Contains(t.Hosts, cfg.LocalHost().Name)
	})
}

// awaitPeers waits until the other agents respond with the same version, or for peerWait. Agents
// that restart together would otherwise report each other as down.
func awaitPeers(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) {
	if !peer.Enabled(cfg) {
		return
	}
	limited, cancel := context.WithTimeout(ctx, peerWait)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(cfg.Hosts), func(h cluster.Host) bool { return isLocal(h) || h.Agent == "" || h.Gone })
	for _, err := range wait.Parallel(others, func(h cluster.Host) error {
		t, err := w.Transport(h)
		if err != nil {
			return err
		}
		host := rpc.New(h, t, w.Version)
		defer host.Close()
		return wait.Retry(limited, peerWait, 250*time.Millisecond, func() error { return host.Reach(limited) })
	}) {
		if err != nil && ctx.Err() == nil {
			w.Progress.Log.Warn("starting without another agent: %v", err)
		}
	}
}
