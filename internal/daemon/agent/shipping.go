package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/walship"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// shipLog starts shipping the WAL of this host's member, if salvor.yaml enables that. It returns
// a function that renders the shipper's metrics and one that stops it.
func (a *agentWork) shipLog(ctx context.Context, conf Config, o Options, one *Agent) (metrics func() string, stop func(), err error) {
	w, cfg := a.w, a.cfg
	member, found := localMember(cfg, conf.Rank)
	spool := filepath.Join(backups.AgentStateDir(cfg), "log-spool")
	if cfg.Vault.Log.Every == 0 || !found {
		if cfg.Vault.Log.Every > 0 {
			w.Progress.Log("log: this agent does not ship the WAL, because its salvor.yaml has no member on a local host")
		}
		return func() string { return "" }, func() {}, os.RemoveAll(spool)
	}
	v, err := backup.Open(cfg.Vault, backup.Options{Encrypt: true})
	if err != nil {
		return nil, nil, err
	}
	store, err := v.Log(ctx, cfg.Cluster)
	if err == nil && len(store.Targets) == 0 {
		err = i18n.Errorf("vault.log needs a target that is not removable and stores the first tier")
	}
	if err != nil {
		return nil, nil, errors.Join(err, v.Close())
	}
	s := walship.New(walship.Config{Member: member, Client: cfg.ForHost(member.Host).Client, Store: store, Who: w.By + " " + rand.Text()[:8],
		Every: time.Duration(cfg.Vault.Log.Every), Spool: spool, SpoolBytes: cfg.Vault.Log.SpoolBytes(),
		Keys: v.LogKeys(), FindBase: (&backup.BaseFinder{Vault: v}).Find, Backup: one.Extra,
		Notify: a.notifyLog(conf), Log: w.Progress.Log, Round: o.LogRound, Now: o.LogClock})
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer v.Close()
		s.Run(ctx)
	}()
	metrics = func() string {
		return backup.LogMetrics(s.Statuses()) + backup.ShipperMetrics(s.Shipping(), s.Spooled())
	}
	return metrics, func() { cancel(); <-done }, nil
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

// notifyLog returns the function that announces a change in the state of the shipped log on a target.
func (a *agentWork) notifyLog(conf Config) func(context.Context, raftlog.Status) error {
	if conf.Notify == nil {
		return nil
	}
	lang := i18n.English
	if a.alerts.ForPeople {
		lang = a.w.Progress.Lang
	}
	return func(ctx context.Context, s raftlog.Status) error {
		var text []string
		for _, t := range backup.LogText(s) {
			text = append(text, t.In(lang))
		}
		return conf.Notify(ctx, notify.Event{Event: "log-" + string(s.State), Cluster: conf.Cluster, Agent: conf.Who,
			At: time.Now().UTC(), Text: strings.Join(text, " "), Target: s.Target})
	}
}
