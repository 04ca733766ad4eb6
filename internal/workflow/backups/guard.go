package backups

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Guard ensures that a proven backup exists, and returns its ID. It takes and test-restores a new one, unless the
// vault has one that is no older than within.
func Guard(ctx context.Context, w *workflow.Workflow, v *backup.Vault, cfg cluster.Config, within time.Duration) (string, error) {
	if within > 0 {
		if id, err := recentBackup(ctx, w, v, cfg, within); id != "" || err != nil {
			return id, err
		}
	}
	if _, err := v.Identities(); err != nil {
		return "", i18n.Errorf("cannot test-restore a backup on this host: %w", err) // fail before taking one
	}
	done, err := Take(ctx, w, cfg, backup.Job{Vault: v, ProveIn: ProveIn(cfg, true)})
	if err != nil {
		return "", err
	}
	for _, n := range done.Manifest.Missing {
		w.Progress.Print("warning: %s", backup.NoteText(n))
	}
	if err := CheckComplete(done.Manifest); err != nil {
		return "", err
	}
	e, err := Find(ctx, v, done)
	if err != nil {
		return "", err
	}
	proof, err := v.Prove(ctx, e, backup.ProveOptions{Scratch: ScratchDir(cfg), Who: w.By, Say: w.Progress.Remark})
	if err != nil {
		return "", i18n.Errorf("%w: %w", workflow.ErrUnproven, err)
	}
	w.Progress.Print("backup %s passed its test restore up to level L%d", proof.Backup, proof.Level)
	return proof.Backup, nil
}

// recentBackup returns the ID of a proven backup of the current cluster that is no older than within, or "".
func recentBackup(ctx context.Context, w *workflow.Workflow, v *backup.Vault, cfg cluster.Config, within time.Duration) (string, error) {
	identity, err := Identity(ctx, w, cfg)
	if err != nil {
		w.Progress.Print("ignoring earlier backups: %v", err)
		return "", ctx.Err()
	}
	cat, err := v.ListOwn(ctx)
	if err != nil {
		return "", err
	}
	for _, e := range cat.Entries {
		age := time.Since(e.Manifest.Created)
		recent := age >= 0 && age <= within
		if proof, ok := e.Proven(v.Objectives.ProofLevel); ok && recent && e.Recoverable() && len(e.Manifest.Unread()) == 0 && backup.BelongsTo(e.Manifest, identity) {
			w.Progress.Print("backup %s is %s old and was test-restored at %s", e.Manifest.ID, i18n.Ago(age), proof.When.Format(time.RFC3339))
			return e.Manifest.ID, nil
		}
	}
	return "", nil
}

// HoldFor protects a backup from pruning for a time. A failure is only a warning, because the backup exists.
func HoldFor(ctx context.Context, w *workflow.Workflow, v *backup.Vault, id string, period time.Duration) {
	now := time.Now().UTC().Truncate(time.Second)
	until := now.Add(period)
	hold := catalog.Hold{Backup: id, Who: workflow.Operator(), When: now, Until: until, Why: "salvor backup guard, until " + until.Format(time.RFC3339)}
	if err := v.Hold(ctx, hold); err != nil {
		w.Progress.Print("warning: backup %s may be pruned, because it could not be held: %s", id, err)
		return
	}
	w.Progress.Print("backup %s is held until %s; `salvor vault release %s` ends that", id, until.Format(time.RFC3339), id)
}
