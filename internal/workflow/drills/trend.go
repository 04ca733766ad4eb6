package drills

import (
	"context"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow"
)

const trendLength = 30

// Trend is a cluster's recent drills, whether an operator or an agent ran them.
type Trend struct {
	// Records is sorted oldest first.
	Records []drill.Record
	// Skipped names the records that are unreadable or not trusted.
	Skipped    []i18n.Text
	Objectives cluster.Objectives
	// Schedule is when the agents run drills, if they do.
	Schedule string
	HasVault bool
}

// ReadTrend reads the recent drills from the vault. It needs no private key.
func ReadTrend(ctx context.Context, w *workflow.Workflow) (Trend, error) {
	cfg, err := w.Config()
	if err != nil || cfg.Vault == nil {
		return Trend{}, err
	}
	v, err := backup.OpenVault(cfg, backup.Options{})
	if err != nil {
		return Trend{}, err
	}
	defer v.Close()
	t := Trend{Objectives: cfg.Objectives, Schedule: cfg.Drill.Schedule, HasVault: true}
	t.Records, t.Skipped, err = readRecords(ctx, v, cfg.Cluster, trendLength)
	return t, err
}
