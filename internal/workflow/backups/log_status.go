package backups

import (
	"context"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// LogStatus compares the shipped log on each target with the live cluster. It returns nil if
// WAL shipping is disabled.
func LogStatus(ctx context.Context, w *workflow.Workflow, v *backup.Vault, cfg cluster.Config) ([]raftlog.Status, error) {
	if v.Config.Log.Every == 0 {
		return nil, nil
	}
	return v.LogStatus(ctx, cfg.Cluster, cluster.From(liveMember(ctx, w, cfg)))
}

func liveMember(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (live cluster.LiveMember, err error) {
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return live, err
	}
	defer fleet.Close()
	_, _, live, err = backup.BestLiveMember(ctx, fleet)
	return live, err
}
