package workflow

import (
	"context"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Guard ensures that a proven backup exists. It takes and test-restores a new one, unless the vault
// has one that is no older than within.
func (w *Workflow) Guard(ctx context.Context, v *backup.Vault, cfg cluster.Config, within time.Duration) error {
	if within > 0 {
		if ok, err := w.recentEnough(ctx, v, cfg, within); ok || err != nil {
			return err
		}
	}
	if _, err := v.Identities(); err != nil {
		return i18n.Errorf("cannot test-restore a backup on this host: %w", err) // fail before taking one
	}
	done, err := w.BackUp(ctx, v, cfg, nil)
	if err != nil {
		return err
	}
	for _, n := range done.Manifest.Missing {
		w.Progress.Print("warning: %s", backup.NoteText(n))
	}
	e, err := FindBackup(ctx, v, done)
	if err != nil {
		return err
	}
	proof, err := v.Prove(ctx, e, backup.ProveOptions{Scratch: ScratchDir(cfg), Who: w.By, Say: w.Progress.Remark})
	if err != nil {
		return i18n.Errorf("%w: %w", ErrUnproven, err)
	}
	w.Progress.Print("backup %s passed its test restore up to level L%d", proof.Backup, proof.Level)
	return nil
}

// recentEnough reports whether the current cluster has a proven backup that is no older than within.
func (w *Workflow) recentEnough(ctx context.Context, v *backup.Vault, cfg cluster.Config, within time.Duration) (bool, error) {
	of, err := w.identity(ctx, cfg)
	if err != nil {
		w.Progress.Print("ignoring earlier backups: %v", err)
		return false, ctx.Err()
	}
	cat, err := v.ListOwn(ctx)
	if err != nil {
		return false, err
	}
	for _, e := range cat.Entries {
		old := time.Since(e.Manifest.Created)
		if proof, ok := e.Proven(v.Objectives.ProofLevel); ok && e.Recoverable() && backup.BelongsTo(e.Manifest, of) && old >= 0 && old <= within {
			w.Progress.Print("backup %s is %s old and was test-restored at %s", e.Manifest.ID, i18n.Ago(old), proof.When.Format(time.RFC3339))
			return true, nil
		}
	}
	return false, nil
}

// identity reads the cluster's identity from its data.
func (w *Workflow) identity(ctx context.Context, cfg cluster.Config) (catalog.Cluster, error) {
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return catalog.Cluster{Name: cfg.Cluster}, err
	}
	defer fleet.Close()
	return backup.Identity(ctx, fleet)
}

// FindBackup returns the catalog entry of a backup that was just taken.
func FindBackup(ctx context.Context, v *backup.Vault, done backup.Done) (catalog.Entry, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return catalog.Entry{}, err
	}
	e, ok := cat.Find(done.Manifest.ID)
	if !ok {
		return e, i18n.Errorf("%w: backup %s was written but is missing from the vault", ErrUnproven, done.Manifest.ID)
	}
	return e, nil
}

// ScratchDir returns the directory for test restores. The default is below the agent's state
// directory, because the system's temporary directory may be in memory. If that cannot be created,
// ScratchDir returns "", which stands for the temporary directory.
func ScratchDir(cfg cluster.Config) string {
	if cfg.Backup != nil && cfg.Backup.Scratch != "" {
		return backup.Expand(cfg.Backup.Scratch)
	}
	if len(cfg.Hosts) == 0 {
		return ""
	}
	dir := filepath.Join(agentStateDir(cfg), "scratch")
	if err := durable.MakeDir(dir); err != nil {
		return ""
	}
	return dir
}

// agentStateDir returns the agent's state directory.
func agentStateDir(cfg cluster.Config) string {
	if cfg.Backup != nil && cfg.Backup.StateDir != "" {
		return backup.Expand(cfg.Backup.StateDir)
	}
	return filepath.Join(cfg.Hosts[0].StatePath(), "agent")
}

// BackUp takes one backup.
func (w *Workflow) BackUp(ctx context.Context, v *backup.Vault, cfg cluster.Config, fence backup.Fence) (backup.Done, error) {
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return backup.Done{}, err
	}
	defer fleet.Close()
	done, err := backup.Job{Vault: v, Fleet: fleet, Version: w.Version, Fence: fence, NewCluster: w.NewCluster, Say: w.Progress.Remark}.Run(ctx)
	if err == nil && cfg.Runbook.Keep {
		w.storeRunbook(ctx, v, fleet)
	}
	return done, err
}
