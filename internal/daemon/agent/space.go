package agent

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/vault/target"
)

const (
	// spaceInterval is how often an agent measures the disks of its own directory targets.
	spaceInterval = 10 * time.Second
	// spaceCalm is how long a target must have had enough space for its alert to be resolved. Thinning
	// ends each shortage, so a shorter time would send an alert with every backup.
	spaceCalm = 25 * time.Hour
	// spaceReminder is when the alert about a lasting shortage is repeated, before it expires in Alertmanager.
	spaceReminder = 7 * 24 * time.Hour
)

// watchSpace thins this host's directory targets between backups, when etcd, the log or anything else
// has filled their disk. A target that hangs can delay its return.
func (a *agentWork) watchSpace(ctx context.Context, scheduler *Agent) {
	a.awaitPeers()
	own, err := backup.OpenVault(a.cfg, backup.Options{})
	if err != nil {
		return // each backup reports that
	}
	defer own.Close()
	isTight := func(t target.Target) bool {
		disk, isDisk := t.(diskspace.Measurer)
		if _, isRemote := t.(*remote.Target); isRemote || !isDisk || t.Properties().Absent {
			return false
		}
		space, err := disk.Space(ctx)
		return err == nil && backup.IsTight(space)
	}
	for range wait.Every(ctx, spaceInterval) {
		if !slices.ContainsFunc(own.Targets, isTight) {
			continue
		}
		ran := scheduler.thinBetweenBackups(ctx, a.makeRoom)
		if ran && slices.ContainsFunc(own.Targets, isTight) {
			_ = wait.Sleep(ctx, slowInterval) // nothing is left to delete, and listing the vault is not free
		}
	}
}

func (a *agentWork) makeRoom(ctx context.Context) map[string]i18n.Text {
	v, err := backup.OpenVault(a.cfg, backup.Options{Write: true})
	if err != nil {
		a.w.Progress.Log.Warn("%v", err)
		return nil
	}
	defer v.Close()
	v.MakeRoom(ctx, a.cfg.Cluster, backup.Need{})
	return a.shortages(v)
}

// shortages logs what was thinned, and describes each target that was short of space.
func (a *agentWork) shortages(v *backup.Vault) map[string]i18n.Text {
	short := map[string]i18n.Text{}
	for _, s := range v.Shortages() {
		short[s.Target] = s.Text()
		a.w.Progress.Log.With("target", s.Target, "deleted", s.Backups).Warn("%s", s.Text())
	}
	return short
}

// thinBetweenBackups calls thin unless some agent is taking a backup, and reports whether it did. If
// etcd is down, it does so without the lease. It abandons a call that hangs, so that backups go on.
func (a *Agent) thinBetweenBackups(ctx context.Context, thin func(context.Context) map[string]i18n.Text) bool {
	if !a.busy.TryLock() {
		return false
	}
	defer a.busy.Unlock()
	if a.config.Acquire != nil {
		lease, err := a.config.Acquire(ctx)
		if errors.Is(err, ErrTaken) {
			return false
		}
		if err == nil {
			defer a.release(ctx, lease)
		}
	}
	limited, cancel := context.WithTimeout(ctx, slowInterval)
	defer cancel()
	done := make(chan map[string]i18n.Text, 1)
	go func() { done <- thin(limited) }()
	select {
	case short := <-done:
		a.updateSpace(ctx, short)
	case <-limited.Done():
	}
	return true
}

// updateSpace sends one alert for each target that is short of space, and resolves it after spaceCalm.
func (a *Agent) updateSpace(ctx context.Context, short map[string]i18n.Text) {
	now := a.config.Now().UTC()
	alerts, shared := a.sharedAlerts(ctx)
	next := map[string]TargetAlert{}
	maps.Copy(next, knownAlerts(a.Status().Space, alerts.Space, shared))
	for name, why := range short {
		next[name] = TargetAlert{Since: now, Why: why.String(), Notified: next[name].Notified, Sent: next[name].Sent}
	}
	if len(next)+len(a.Status().Space) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(next)) {
		t := next[name]
		switch {
		case now.Sub(t.Since) > spaceCalm:
			if !t.Notified || a.send(ctx, a.targetEvent("space-recovery", name, "", i18n.Textf("target %s has enough space again", name))) {
				delete(next, name)
			}
		case now.Sub(t.Sent) > spaceReminder:
			if a.send(ctx, a.targetEvent("space", name, "", i18n.Recorded(t.Why, short[name]))) {
				t.Notified, t.Sent = true, now
				next[name] = t
			}
		}
	}
	recorded := shared && a.updateSharedAlerts(ctx, func(t *AlertState) { t.Space = withUnshared(next, false) })
	a.update(func(s *Status) { s.Space = withUnshared(next, !recorded) })
	a.save()
}
