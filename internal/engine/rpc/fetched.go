package rpc

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

const (
	methodFetched        = "fetched.list"
	methodInspectFetched = "fetched.land"
)

// Hold must precede the copy of a case's files to the host. The host removes them when the connection
// ends, unless Fleet.KeepHeld is called. reused is true if it already has the snapshot.
func (h *Host) Hold(ctx context.Context, hold transport.Hold) (reused bool, err error) {
	c, err := h.Client(ctx)
	if err == nil {
		reused, err = c.Hold(ctx, hold)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil && !slices.Contains(h.held, hold.Dir) {
		h.held = append(h.held, hold.Dir)
	}
	return reused, err
}

// KeepHeld keeps the files that were copied for a case to the hosts that its plan uses. See
// transport.Client.Keep for forSavedPlan.
func (f *Fleet) KeepHeld(ctx context.Context, caseName string, uses func(host string) bool, forSavedPlan bool) error {
	return errors.Join(wait.Parallel(f.hosts, func(h *Host) error {
		h.mu.Lock()
		held := h.held
		h.held = nil
		h.mu.Unlock()
		for _, dir := range held {
			if !uses(h.Name) || !strings.HasPrefix(dir, caseName) { // a case may have several directories
				continue
			}
			c, err := h.Client(ctx)
			if err == nil {
				err = c.Keep(ctx, dir, forSavedPlan)
			}
			if err != nil {
				return WithHost(h.Name, err)
			}
		}
		return nil
	})...)
}

// Fetched lists the backups that were fetched to the host, sorted by case name.
func (h *Host) Fetched(ctx context.Context, cfg cluster.Config) ([]collect.Fetched, error) {
	return ask[[]collect.Fetched](ctx, h, methodFetched, h.request(cfg))
}

func serveFetched(_ context.Context, q request, _ func(transport.Progress)) (any, error) {
	h, err := q.host()
	if err != nil {
		return nil, err
	}
	all, err := collect.AllFetched(h)
	return slices.DeleteFunc(all, func(f collect.Fetched) bool { return transport.ValidName(f.Case) != nil }), err
}

type inspectFetchedParams struct {
	request
	Path string `json:"path"`
}

// InspectFetched makes the host check a snapshot that was just copied there, and store the result next
// to it. It also returns an error if the snapshot is damaged; later observations report that again.
func (h *Host) InspectFetched(ctx context.Context, cfg cluster.Config, path string) error {
	return h.call(ctx, methodInspectFetched, inspectFetchedParams{h.request(cfg), path}, nil, nil)
}

func serveInspectFetched(ctx context.Context, p inspectFetchedParams, _ func(transport.Progress)) (any, error) {
	h, err := p.host()
	if err != nil {
		return nil, err
	}
	if in, err := filepath.Rel(h.FetchedPath(), p.Path); err != nil || !filepath.IsLocal(in) {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("%s is outside the directory for fetched backups on host %q", p.Path, p.Host)}
	}
	return nil, local.Snapshots(p.Config, p.Host).CheckReceived(ctx, p.Path)
}
