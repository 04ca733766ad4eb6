package protect

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// holderTimeout is how long the check waits for an agent's backup and its test restore.
const holderTimeout = 30 * time.Minute

// ensureBackup makes sure that the current settings produce a backup that reaches every target, covers
// every host and passes its test restore. If the agents are new, a backup of theirs will do.
func ensureBackup(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, agentsAreNew bool) error {
	if lease := awaitLease(ctx, w, cfg); lease != nil {
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
			defer cancel()
			_ = lease.End(ctx) // otherwise it expires
		}()
	}
	v, err := backup.OpenVault(cfg, backup.Options{Encrypt: true})
	if err != nil {
		return err
	}
	defer v.Close()
	if started, ok := agentsetup.Started.Time(cfg.LocalHost()); agentsAreNew && ok && hasBackupSince(ctx, w, v, cfg, started) {
		return nil
	}
	return takeBackup(ctx, w, v, cfg)
}

// awaitLease waits until no agent is taking a backup, and keeps them from starting one. The lease only
// avoids duplicate work, so the result is nil if it cannot be had.
func awaitLease(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) *backups.Lease {
	for range wait.UpTo(ctx, holderTimeout, time.Second) {
		lease, err := backups.AcquireLease(ctx, cfg.ForHost(cfg.LocalHost().Name), backups.LeaseKey, w.By, backups.LeaseTTL)
		if !errors.Is(err, etcd.ErrTaken) {
			return lease
		}
	}
	return nil
}

// hasBackupSince reports whether the newest backup is recent and meets all that takeBackup requires.
// It does not say why not: a new backup either succeeds or shows the cause.
func hasBackupSince(ctx context.Context, w *workflow.Workflow, v *backup.Vault, cfg cluster.Config, since time.Time) bool {
	of, err := backups.Identity(ctx, w, cfg)
	if err != nil {
		return false
	}
	id, lacking, err := v.Lacking(ctx, of, time.Now())
	if err != nil || len(lacking) > 0 {
		return false
	}
	cat, err := v.ListOwn(ctx)
	e, found := cat.Find(id)
	_, proven := e.Proven(v.Objectives.ProofLevel)
	isNew := !e.Manifest.Created.Before(since.Truncate(time.Second))
	return err == nil && found && isNew && (proven || cfg.Backup.Unproven) && checkCoverage(e.Manifest) == nil
}

// takeBackup takes a backup that must reach every target and cover every host, and test-restores it.
func takeBackup(ctx context.Context, w *workflow.Workflow, v *backup.Vault, cfg cluster.Config) error {
	done, err := backups.Take(ctx, w, cfg, backup.Job{Vault: v, ProveIn: backups.ProveIn(cfg, !cfg.Backup.Unproven)})
	if err != nil {
		return err
	}
	for _, t := range v.Targets {
		if t.Properties().Absent { // removable media need not be inserted
			delete(done.Failed, t.Name())
		}
	}
	if err := errors.Join(joinByTarget(done.Failed), checkCoverage(done.Manifest)); err != nil || cfg.Backup.Unproven {
		return err
	}
	e, err := backups.Find(ctx, v, done)
	if err != nil {
		return err
	}
	proof, err := v.Prove(ctx, e, backup.ProveOptions{Scratch: backups.ScratchDir(cfg), Who: w.By})
	if errors.Is(err, backup.ErrProof) {
		err = i18n.Errorf("%w: %s", err, i18n.Join(backup.NoteTexts(proof.Notes), " "))
	}
	return err
}

// checkCoverage fails if a backup is incomplete, lacks a host, or is of another cluster. A missing file,
// such as the key of an external CA, is only reported at the end.
func checkCoverage(m catalog.Manifest) error {
	err := backups.CheckComplete(m)
	for _, n := range m.Missing {
		if n.Code == bundle.MissingHost || n.Code == catalog.OtherCluster {
			err = errors.Join(err, backup.NoteText(n).Err())
		}
	}
	return err
}
