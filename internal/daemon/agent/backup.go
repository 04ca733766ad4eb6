package agent

import (
	"context"
	"errors"
	"maps"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/daemon/walship"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// agentWork implements Work: it takes backups, test-restores them and maintains the vault.
type agentWork struct {
	w      *workflow.Workflow
	alerts notify.Notifier
	cfg    cluster.Config
	// awaitPeers blocks until the other agents have had time to start.
	awaitPeers func()
	// shipper is nil if this agent does not ship the WAL.
	shipper *walship.Shipper

	metrics      *metrics.Exporter
	publishVault func(metrics.Set)
	// replaced is true while an alert about a replaced cluster is unresolved.
	replaced atomic.Bool
}

// canProve reports whether this agent test-restores its backups. That requires the private key,
// and can be disabled in salvor.yaml.
func (a *agentWork) canProve() bool {
	v := a.cfg.Vault
	return !a.cfg.Backup.Unproven && (v.Identity != "" || v.PassphraseFile != "" || v.Plain)
}

// Newest returns the creation time of the cluster's newest backup. If this agent can test-restore,
// only proven backups count.
func (a *agentWork) Newest(ctx context.Context) (time.Time, error) {
	v, err := backup.OpenVault(a.cfg, backup.Options{})
	if err != nil {
		return time.Time{}, err
	}
	defer v.Close()
	return v.Newest(ctx, a.identity(ctx), time.Now(), a.canProve())
}

// identity returns as much of the cluster's identity as can be read from its data.
func (a *agentWork) identity(ctx context.Context) catalog.Cluster {
	of, err := backups.Identity(ctx, a.w, a.cfg)
	if err != nil {
		a.w.Progress.Log.Warn("cannot fully identify the cluster: %v", err)
	}
	return of
}

// Backup takes a backup, test-restores it and maintains the vault. If a backup was taken since due
// but never test-restored, for example because the agent was killed, Backup test-restores that one
// instead of taking another.
func (a *agentWork) Backup(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (outcome Outcome, err error) {
	defer debug.FreeOSMemory() // an idle process would keep the buffers for minutes
	v, err := backup.OpenVault(a.cfg, backup.Options{Encrypt: true, Write: true, CacheFor: 24 * time.Hour})
	if err != nil {
		return Outcome{}, err
	}
	defer v.Close()
	defer func() { outcome.Short = a.shortages(v) }()
	if !due.IsZero() && a.canProve() {
		e, ok, err := v.Untested(ctx, a.identity(ctx), due, time.Now())
		if err != nil {
			return Outcome{}, err
		}
		if ok && len(e.Manifest.Unread()) == 0 {
			a.w.Progress.Log.With("backup", e.Manifest.ID).Info("backup %s was never test-restored; doing that now", e.Manifest.ID)
			err = a.prove(ctx, v, e.Manifest.ID)
			a.maintainVault(ctx, v)
			return a.outcome(ctx, v, e.Manifest, nil), err
		}
	}
	done, err := backups.Take(ctx, a.w, a.cfg, backup.Job{Vault: v, Fence: fence, ProveIn: backups.ProveIn(a.cfg, a.canProve())})
	if errors.Is(err, target.ErrFull) {
		a.maintainVault(ctx, v) // pruning frees space for the next attempt
	}
	if err != nil {
		return Outcome{}, err
	}
	id := done.Manifest.ID
	for name, err := range done.Failed {
		a.w.Progress.Log.With("backup", id, "target", name).Warn("backup %s has not been copied to target %s yet: %v", id, name, err)
	}
	for _, n := range done.Manifest.Missing {
		a.w.Progress.Log.With("backup", id).Warn("backup %s: %s", id, backup.NoteText(n))
	}
	a.alertIfReplaced(ctx, done.Manifest)
	err = errors.Join(a.prove(ctx, v, id), backups.CheckComplete(done.Manifest))
	if errors.Is(errors.Join(slices.Collect(maps.Values(done.Failed))...), target.ErrFull) {
		v.MakeRoom(ctx, a.cfg.Cluster, backup.NeedFor(done.Manifest, "")) // its size is known now
	}
	a.maintainVault(ctx, v)
	return a.outcome(ctx, v, done.Manifest, done.Failed), err
}

// outcome returns the targets that still lack a backup after maintenance. failed has the upload errors.
func (a *agentWork) outcome(ctx context.Context, v *backup.Vault, m catalog.Manifest, failed map[string]error) Outcome {
	newest, lacking, err := v.Lacking(ctx, a.identity(ctx), time.Now())
	if err != nil || newest != m.ID { // fall back on the uploads that failed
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
	return Outcome{Backup: m.ID, Manifest: m, Lacking: lacking}
}

// Lacking returns the targets that have no copy of the cluster's newest backup.
func (a *agentWork) Lacking(ctx context.Context) (Outcome, error) {
	v, err := backup.OpenVault(a.cfg, backup.Options{})
	if err != nil {
		return Outcome{}, err
	}
	defer v.Close()
	id, lacking, err := v.Lacking(ctx, a.identity(ctx), time.Now())
	return Outcome{Backup: id, Lacking: lacking}, err
}

// prove test-restores a new backup, if this host has the private key.
func (a *agentWork) prove(ctx context.Context, v *backup.Vault, id string) error {
	if !a.canProve() {
		if !a.cfg.Backup.Unproven {
			a.w.Progress.Log.With("backup", id).Warn("backup %s was not test-restored, because this host has no private key; run `salvor vault prove` on a host that has it", id)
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
	o := backup.ProveOptions{Scratch: backups.ProveIn(a.cfg, true), Who: "agent on " + a.w.By, Say: a.w.Progress.Log.Info}
	proof, err := v.Prove(ctx, e, o)
	need := backup.NeedFor(e.Manifest, o.Scratch)
	need.Backup = 0 // it is stored already
	if errors.Is(err, syscall.ENOSPC) && v.MakeRoom(ctx, a.cfg.Cluster, need) > 0 {
		proof, err = v.Prove(ctx, e, o)
	}
	if errors.Is(err, backup.ErrProof) {
		err = i18n.Errorf("%w: %s", err, i18n.Join(backup.NoteTexts(proof.Notes), " "))
	}
	return err
}

// maintainVault makes missing copies, sets locks, prunes and collects garbage. Failures are logged,
// show up in the vault's status, and are retried after the next backup.
func (a *agentWork) maintainVault(ctx context.Context, v *backup.Vault) {
	copied, err := v.CompleteKept(ctx, time.Now())
	for _, c := range copied {
		err = errors.Join(err, c.Err)
	}
	if err != nil {
		a.w.Progress.Log.Warn("cannot make all missing copies: %v", err)
	}
	if err := v.LockKept(ctx, time.Now()); err != nil {
		a.w.Progress.Log.Warn("cannot set retention locks: %v", err)
	}
	if _, dropped, err := v.Prune(ctx, v.Policy, false); err != nil {
		a.w.Progress.Log.Warn("%v", err)
	} else {
		for _, d := range dropped {
			if d.Err != nil {
				a.w.Progress.Log.With("backup", d.Backup, "target", d.Target).Warn("cannot prune backup %s from target %s: %v", d.Backup, d.Target, d.Err)
			} else {
				a.w.Progress.Log.With("backup", d.Backup, "target", d.Target).Info("pruned backup %s from target %s", d.Backup, d.Target)
			}
		}
	}
	if _, err := v.PruneLog(ctx, a.cfg.Cluster, time.Now(), false); err != nil {
		a.w.Progress.Log.Warn("cannot prune the shipped log: %v", err)
	}
	if _, err := v.Collect(ctx); err != nil {
		a.w.Progress.Log.Warn("clean up the vault: %v", err)
	}
	a.refreshMetrics(ctx, v)
}

func (a *agentWork) refreshMetrics(ctx context.Context, v *backup.Vault) {
	s, err := v.Status(ctx, time.Now())
	if err != nil {
		a.w.Progress.Log.Warn("%v", err)
		return
	}
	a.publishVault(metrics.Vault(s))
}

// alertIfReplaced sends an alert for each backup of a cluster that has replaced the expected one.
// An agent with watch.every leaves that to its watcher. Without a kube-system UID, a backup is
// marked after every restore, so it raises no alert.
func (a *agentWork) alertIfReplaced(ctx context.Context, m catalog.Manifest) {
	if a.cfg.Watch.Every > 0 || m.Cluster.KubeSystemUID == "" {
		return
	}
	key := findingKey(rules.Finding{Code: rules.ClusterReplaced, Subject: "etcd"})
	if i := slices.IndexFunc(m.Missing, func(n catalog.Note) bool { return n.Code == catalog.OtherCluster }); i >= 0 {
		a.replaced.Store(true)
		a.alerts.Send(ctx, notify.Critical("finding", key), backup.NoteText(m.Missing[i]))
	} else if a.replaced.Load() && a.alerts.Send(ctx, notify.Critical("finding-recovery", key), i18n.New("verify.over", "Recovered: %s.", key)) {
		a.replaced.Store(false)
	}
}
