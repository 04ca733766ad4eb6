// Package readiness gathers the input of `salvor cluster audit`, which engine/audit grades, and exports the
// images and binaries that an offline recovery needs.
package readiness

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/drills"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

const auditTimeout = 2 * time.Minute

// Audit grades how well a cluster and its vault are prepared for a disaster.
func Audit(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) (audit.Audit, error) {
	now := gather.Diagnose(ctx, w, fleet) // runs first and alone, so that the other queries do not slow it down
	s := audit.Input{Facts: now.Facts, Diagnosis: now.Diagnosis}
	asking, cancel := timelimit.WithTimeout(ctx, auditTimeout)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() {
		s.Certificates, s.Hosts = fleet.Certificates(asking, workflow.DefaultTimeout), fleet.Audit(asking)
	})
	wg.Go(func() { s.Objects = cluster.From(gather.Inventory(asking, w, fleet.Config)) })
	wg.Go(func() { s.Backups = cluster.From(auditVault(asking, w, fleet.Config)) })
	wg.Go(func() { s.Drill = cluster.From(auditDrill(asking, w, fleet.Config)) })
	if len(fleet.Config.Heal.May) > 0 {
		wg.Go(func() { s.Healers = auditHealers(asking, fleet) })
	}
	if fleet.Config.Standby.Of != "" {
		wg.Go(func() { s.Standby = cluster.From(auditStandby(asking, w, fleet.Config)) })
	}
	wg.Wait()
	return audit.Evaluate(s), ctx.Err()
}

func auditDrill(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (d audit.Drill, err error) {
	v, err := backup.OpenVault(cfg, backup.Options{})
	if err != nil {
		return d, err
	}
	defer v.Close()
	last, err := drills.History(ctx, w.Progress, v, cfg.Cluster, 1)
	for _, r := range last {
		if d.At, d.Failed = r.At, r.Failed(); !d.Failed && !r.Succeeded() {
			return d, i18n.Errorf("the last one tested nothing")
		}
		for _, f := range r.Findings {
			d.Findings = append(d.Findings, f.Text)
		}
	}
	return d, err
}

// auditHealers returns the problems of each control plane host's healer: unreachable, off or silent.
func auditHealers(ctx context.Context, fleet *rpc.Fleet) map[string]cluster.Known[[]i18n.Text] {
	out := map[string]cluster.Known[[]i18n.Text]{}
	for name, s := range fleet.Healers(ctx) {
		switch h, _ := fleet.Config.Host(name); {
		case h.Gone || !fleet.Config.IsControlPlane(name):
		case !s.OK:
			out[name] = cluster.Unknown[[]i18n.Text]("%s", s.Explain())
		case s.Value.Busy:
		case s.Value.Off != "":
			out[name] = cluster.Is([]i18n.Text{heal.OffText(name, s.Value.OffReason())})
		case time.Since(s.Value.Last.At) > heal.MaxObservationGap(fleet.Config.Heal):
			out[name] = cluster.Is([]i18n.Text{i18n.New("audit.no-healer",
				"No healer is running on %s. Check `systemctl status salvor-heal`.", name)})
		}
	}
	return out
}

func auditStandby(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) ([]i18n.Text, error) {
	s, err := standby.Open(w, cfg)
	if err != nil {
		return nil, err
	}
	now, err := s.Status(ctx)
	if now.Stale && !now.Serves {
		return append(now.Obstacles, now.Text()), err
	}
	return now.Obstacles, err
}

func auditVault(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (b audit.Backups, err error) {
	v, err := backup.OpenVault(cfg, backup.Options{})
	if err != nil {
		return b, err
	}
	defer v.Close()
	s, err := v.Status(ctx, time.Now())
	cat, failed := v.List(ctx)
	down, silent := backup.DownTargets(cat)
	b.Partial = len(down) > 0 || silent != nil
	identity, _ := backups.Identity(ctx, w, cfg) // a partial identity is good enough
	for _, c := range s.Clusters {
		e, found := cat.Find(c.Newest.Backup)
		if found && !backup.BelongsTo(e.Manifest, identity) {
			continue
		}
		b.Proven = b.Proven || c.Proven.Backup != "" && c.Proven.Age <= v.Objectives.ProofAge
		lacks := c.Lacks
		if !cfg.Vault.OnlyReads() { // otherwise other targets may have the missing copies
			lacks = slices.Concat(lacks, c.Newest.Missing, c.Proven.Missing)
		}
		b.Unmet = append(b.Unmet, backup.NoteTexts(lacks)...)
		if found {
			b.Missing = cluster.Is(backup.NoteTexts(e.Manifest.Missing))
		}
	}
	for _, p := range s.Problems {
		if p.Code != vault.KeysFromVault && p.Code != vault.Leftover {
			b.Unmet = append(b.Unmet, backup.ProblemText(p))
		}
	}
	return b, errors.Join(err, failed)
}
