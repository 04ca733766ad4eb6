package drills

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// RunHereOrOnNode is Run if this host has the programs for a drill. Otherwise it uses the first control
// plane node that can attempt one with its agent's key.
func RunHereOrOnNode(ctx context.Context, w *workflow.Workflow, v *backup.Vault, cfg cluster.Config, id string) (drill.Record, error) {
	_, _, failures := findPrograms(cfg)
	if failures == nil {
		return Run(ctx, w, v, cfg, id)
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return drill.Record{}, err
	}
	defer fleet.Close()
	for _, h := range fleet.Hosts() {
		hasAPIServer := slices.ContainsFunc(cfg.APIServers(), func(n cluster.Node) bool { return n.Host == h.Name })
		if !hasAPIServer || h.Agent == "" || h.Gone || !h.IsRemote() {
			continue
		}
		w.Progress.Print("This machine lacks the control plane's programs. Running the drill on %s, with the agent's key instead of yours …", h.Name)
		r, err := runOn(ctx, h, cfg, id)
		if err == nil || ctx.Err() != nil {
			return r, cmp.Or(ctx.Err(), err)
		}
		failures = errors.Join(failures, rpc.WithHost(h.Name, err))
	}
	return drill.Record{}, failures
}

func runOn(ctx context.Context, h *rpc.Host, cfg cluster.Config, id string) (r drill.Record, err error) {
	out, err := h.Drill(ctx, cfg, id)
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	if err == nil && r.Cluster != cfg.Cluster {
		err = i18n.Errorf("the agent backs up cluster %s, not %s", r.Cluster, cfg.Cluster)
	}
	return r, err
}
