package workflow

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// agentWork implements agent.Work: it takes backups, test-restores them and maintains the vault.
type agentWork struct {
	*Workflow
	cfg cluster.Config

	mu   sync.Mutex
	text string // the vault's metrics, as of the last check
	// replaced is true while an alert about a replaced cluster is unresolved.
	replaced atomic.Bool
}

// canProve reports whether this agent test-restores its backups. That requires the private key,
// and can be disabled in salvor.yaml.
func (w *agentWork) canProve() bool {
	v := w.cfg.Vault
	return !w.cfg.Backup.Unproven && (v.Identity != "" || v.PassphraseFile != "" || v.Plain)
}

// Newest returns the creation time of the cluster's newest backup. If this agent can test-restore,
// only proven backups count.
func (w *agentWork) Newest(ctx context.Context) (time.Time, error) {
	v, err := OpenVault(w.cfg, backup.Options{})
	if err != nil {
		return time.Time{}, err
	}
	defer v.Close()
	return v.Newest(ctx, w.identity(ctx), time.Now(), w.canProve())
}

// identity returns as much of the cluster's identity as can be read from its data.
func (w *agentWork) identity(ctx context.Context) catalog.Cluster {
	of, err := w.Workflow.identity(ctx, w.cfg)
	if err != nil {
		w.log("cannot fully identify the cluster: %v", err)
	}
	return of
}

// Backup takes a backup, test-restores it and maintains the vault. If a backup was taken since due
// but never test-restored, for example because the agent was killed, Backup test-restores that one
// instead of taking another.
func (w *agentWork) Backup(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (agent.Outcome, error) {
	v, err := OpenVault(w.cfg, backup.Options{Encrypt: true, Write: true, CacheFor: 24 * time.Hour})
	if err != nil {
		return agent.Outcome{}, err
	}
	defer v.Close()
	if !due.IsZero() && w.canProve() {
		e, ok, err := v.Untested(ctx, w.identity(ctx), due, time.Now())
		if err != nil {
			return agent.Outcome{}, err
		}
		if ok {
			w.log("backup %s was never test-restored; doing that now", e.Manifest.ID)
			err = w.prove(ctx, v, e.Manifest.ID)
			w.maintainVault(ctx, v)
			return w.outcome(ctx, v, e.Manifest.ID, nil), err
		}
	}
	done, err := w.BackUp(ctx, v, w.cfg, fence)
	if errors.Is(err, target.ErrFull) {
		w.maintainVault(ctx, v) // pruning frees space for the next attempt
	}
	if err != nil {
		return agent.Outcome{}, err
	}
	id := done.Manifest.ID
	for name, err := range done.Failed {
		w.log("backup %s has not been copied to target %s yet: %v", id, name, err)
	}
	for _, n := range done.Manifest.Missing {
		w.log("backup %s: %s", id, backup.NoteText(n))
	}
	w.alertIfReplaced(ctx, done.Manifest)
	err = w.prove(ctx, v, id)
	w.maintainVault(ctx, v)
	return w.outcome(ctx, v, id, done.Failed), err
}

// outcome returns the targets that still lack a backup after maintenance, each with the reason.
func (w *agentWork) outcome(ctx context.Context, v *backup.Vault, id string, failed map[string]error) agent.Outcome {
	newest, lacking, err := v.Lacking(ctx, w.identity(ctx), time.Now())
	if err != nil || newest != id { // fall back on the uploads that failed
		lacking = map[string]i18n.Text{}
		for _, t := range v.Targets {
			if failed[t.Name()] != nil && !t.Properties().Absent {
				lacking[t.Name()] = i18n.Text{}
			}
		}
	}
	for name, why := range failed {
		if _, is := lacking[name]; is {
			lacking[name] = i18n.ErrorText(why)
		}
	}
	return agent.Outcome{Backup: id, Lacking: lacking}
}

// Lacking returns the targets that have no copy of the cluster's newest backup.
func (w *agentWork) Lacking(ctx context.Context) (agent.Outcome, error) {
	v, err := OpenVault(w.cfg, backup.Options{})
	if err != nil {
		return agent.Outcome{}, err
	}
	defer v.Close()
	id, lacking, err := v.Lacking(ctx, w.identity(ctx), time.Now())
	return agent.Outcome{Backup: id, Lacking: lacking}, err
}

// prove test-restores a new backup, if this host has the private key.
func (w *agentWork) prove(ctx context.Context, v *backup.Vault, id string) error {
	if !w.canProve() {
		if !w.cfg.Backup.Unproven {
			w.log("backup %s was not test-restored, because this host has no private key; run `salvor vault prove` on a host that has it", id)
		}
		return nil
	}
	cat, err := v.List(ctx)
	if err != nil {
		return err
	}
	e, ok := cat.Find(id)
	if !ok {
		return i18n.Errorf("backup %s was written but is missing from the vault: a target has lost it", id)
	}
	proof, err := v.Prove(ctx, e, backup.ProveOptions{Scratch: ScratchDir(w.cfg), Who: "agent on " + w.By, Say: w.log})
	if errors.Is(err, backup.ErrProof) {
		var why []i18n.Text
		for _, n := range proof.Notes {
			why = append(why, backup.NoteText(n))
		}
		err = i18n.Errorf("%w: %s", err, i18n.Join(why, " "))
	}
	return err
}

// maintainVault makes missing copies, sets locks, prunes and collects garbage. Failures are logged,
// show up in the vault's status, and are retried after the next backup.
func (w *agentWork) maintainVault(ctx context.Context, v *backup.Vault) {
	copied, err := v.CompleteKept(ctx, time.Now())
	for _, c := range copied {
		err = errors.Join(err, c.Err)
	}
	if err != nil {
		w.log("cannot make all missing copies: %v", err)
	}
	if err := v.LockKept(ctx, time.Now()); err != nil {
		w.log("cannot set retention locks: %v", err)
	}
	if _, dropped, err := v.Prune(ctx, v.Policy, false); err != nil {
		w.log("%v", err)
	} else {
		for _, d := range dropped {
			if d.Err != nil {
				w.log("cannot prune backup %s from target %s: %v", d.Backup, d.Target, d.Err)
			} else {
				w.log("pruned backup %s from target %s", d.Backup, d.Target)
			}
		}
	}
	if _, err := v.PruneLog(ctx, w.cfg.Cluster, time.Now(), false); err != nil {
		w.log("cannot prune the shipped log: %v", err)
	}
	if _, err := v.Collect(ctx); err != nil {
		w.log("clean up the vault: %v", err)
	}
	w.refreshMetrics(ctx, v)
}

// refreshMetrics updates the vault's metrics.
func (w *agentWork) refreshMetrics(ctx context.Context, v *backup.Vault) {
	s, err := v.Status(ctx, time.Now())
	if err != nil {
		w.log("%v", err)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text = s.Metrics()
}

func (w *agentWork) metrics() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text
}
