package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/daemon/agent"
)

// RunAgent takes backups on the configured schedule until ctx is done, or a single backup if once
// is set. rank is this agent's position among the cluster's agents. If it is negative, the index of
// the local host is used.
func (w *Workflow) RunAgent(ctx context.Context, cfg cluster.Config, rank int, once bool) error {
	state := agentStateDir(cfg)
	store, err := agent.OpenDir(state)
	if err != nil {
		return err
	}
	defer store.Close()
	work := &agentWork{Workflow: w, cfg: cfg}
	conf := agent.Config{Cluster: cfg.Cluster, Who: w.By, Jitter: time.Duration(cfg.Backup.Jitter), Work: work, State: store, Log: w.Progress.Log, Rank: rank,
		Acquire: func(ctx context.Context) (agent.Lease, error) {
			return acquireLease(ctx, localConfig(cfg), leaseKey, w.By, cmp.Or(w.LeaseTTL, leaseTTL))
		}}
	if conf.Rank < 0 {
		conf.Rank = max(0, slices.IndexFunc(cfg.Hosts, isLocal))
	}
	conf.ReadAlerts, conf.WriteAlerts = readAlertState(localConfig(cfg)), writeAlertState(localConfig(cfg))
	conf.Notify = w.agentWebhook(cfg)
	if cfg.Backup.Schedule != "" {
		if conf.Schedule, err = cron.Parse(cfg.Backup.Schedule); err != nil {
			return err
		}
	}
	one, err := agent.New(conf)
	if err != nil {
		return err
	}
	if once {
		if err := one.Once(ctx); !errors.Is(err, agent.ErrTaken) {
			return err
		}
		w.Progress.Log("another agent is already taking a backup")
		return nil
	}
	logMetrics, stopShipping, err := w.shipLog(ctx, cfg, conf, one)
	if err != nil {
		return err
	}
	defer stopShipping()
	seen, stopWatching, err := work.startWatch(ctx, state)
	if err != nil {
		return err
	}
	defer stopWatching()
	drilled, stopDrilling := work.startDrills(ctx)
	defer stopDrilling()
	w.Progress.Log("backup schedule: %s (UTC); state directory: %s", cfg.Backup.Schedule, state)
	return serveAgent(ctx, one, cfg.Backup.Listen, func() string { return work.metrics() + logMetrics() + seen() + drilled() })
}

// serveAgent runs an agent and, if listen is set, serves its health and metrics endpoints.
func serveAgent(ctx context.Context, one *agent.Agent, listen string, metrics func() string) error {
	serving := make(chan error, 1)
	if listen != "" {
		go func() { serving <- agent.Serve(ctx, listen, one.Handler(metrics)) }()
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, 1)
	go func() { done <- one.Run(working) }()
	select {
	case err := <-serving: // without its health endpoint, the agent would be presumed dead
		stop()
		if runErr := <-done; !errors.Is(runErr, context.Canceled) {
			err = errors.Join(err, runErr)
		}
		return err
	case err := <-done:
		if ctx.Err() != nil {
			if listen != "" {
				return <-serving // wait until the port is released, because a restart needs it
			}
			return nil // a requested shutdown
		}
		return err
	}
}
