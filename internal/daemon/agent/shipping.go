package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/daemon/walship"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// startShipping starts shipping the WAL of this host's member, if salvor.yaml enables that.
func (a *agentWork) startShipping(ctx context.Context, background *sync.WaitGroup, scheduler *Agent, o Options) error {
	w, cfg := a.w, a.cfg
	member, found := localMember(cfg, scheduler.config.Rank)
	spool := filepath.Join(backups.AgentStateDir(cfg), "log-spool")
	if cfg.Vault.Log.Every == 0 || !found {
		if cfg.Vault.Log.Every > 0 {
			w.Progress.Log.Warn("log: this agent does not ship the WAL, because its salvor.yaml has no member on a local host")
		}
		return os.RemoveAll(spool)
	}
	// backup.bandwidth does not apply to the log.
	v, err := backup.OpenVault(cluster.Config{Hosts: cfg.Hosts, Vault: cfg.Vault}, backup.Options{Encrypt: true})
	if err != nil {
		return err
	}
	store, err := v.Log(ctx, cfg.Cluster)
	if err == nil && len(store.Targets) == 0 {
		err = i18n.Errorf("vault.log needs a target that is not removable and stores the first tier")
	}
	if err != nil {
		return errors.Join(err, v.Close())
	}
	s := walship.New(walship.Config{Member: member, Client: cfg.ForHost(member.Host).Client, Store: store, Who: w.By + " " + rand.Text()[:8],
		Every: time.Duration(cfg.Vault.Log.Every), Spool: spool, SpoolBytes: cfg.Vault.Log.SpoolBytes(),
		Keys: v.LogKeys(), FindBase: (&backup.BaseFinder{Vault: v}).Find, Backup: scheduler.BackUpUnscheduled,
		Notify: scheduler.logNotifier(), Log: w.Progress.Log, Round: o.LogRound, Now: o.LogClock})
	a.shipper = s
	if member.Profile().KeysInData {
		background.Go(func() { a.backUpNewTokens(ctx, scheduler) })
	}
	a.metrics.Register(func() metrics.Set {
		return append(metrics.Log(s.Statuses()), metrics.Shipper(s.Shipping(), s.Spooled())...)
	})
	background.Go(func() {
		defer v.Close()
		a.awaitPeers()
		s.Run(ctx)
	})
	return nil
}

// awaitTimeline waits briefly until the log has a timeline. A backup from before that cannot be its
// base, so a second one would follow at once.
func (a *agentWork) awaitTimeline(ctx context.Context) {
	for range wait.UpTo(ctx, 10*time.Second, 100*time.Millisecond) {
		if a.shipper == nil || a.shipper.HasTimeline() {
			return
		}
	}
}

// localMember returns the member on this host. If there are several, the agent's rank selects one.
func localMember(cfg cluster.Config, rank int) (cluster.Member, bool) {
	own := slices.DeleteFunc(slices.Clone(cfg.Members), func(m cluster.Member) bool {
		h, _ := cfg.Host(m.Host)
		return !isLocal(h)
	})
	if len(own) == 0 {
		return cluster.Member{}, false
	}
	return own[rank%len(own)], true
}

// logNotifier returns the function that sends the state of the shipped log to the webhook, or nil if
// there is none.
func (a *Agent) logNotifier() func(context.Context, raftlog.Status) error {
	if a.config.Notify == nil {
		return nil
	}
	return func(ctx context.Context, s raftlog.Status) error {
		return a.config.Notify(ctx, a.targetEvent("log-"+string(s.State), s.Target, "", i18n.Join(backup.LogText(s), " ")))
	}
}
