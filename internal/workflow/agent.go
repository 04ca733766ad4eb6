package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/daemon/agent"
)

// RunAgent makes backups by the schedule of a configuration, or a single one, until ctx ends.
// rank is this agent's place among all; below 0 it is that of the local host.
func (w *Workflow) RunAgent(ctx context.Context, cfg cluster.Config, rank int, once bool) error {
	state := agentState(cfg)
	folder, err := agent.OpenFolder(state)
	if err != nil {
		return err
	}
	defer folder.Close()
	work := &agentWork{Workflow: w, cfg: cfg}
	conf := agent.Config{Cluster: cfg.Cluster, Who: w.By, Jitter: time.Duration(cfg.Backup.Jitter), Work: work, State: folder, Log: w.log, Rank: rank,
		Take: func(ctx context.Context) (agent.Turn, error) {
			return takeTurn(ctx, here(cfg), turnKey, w.By, cmp.Or(w.TurnTTL, turnTTL))
		}}
	if conf.Rank < 0 {
		conf.Rank = max(0, slices.IndexFunc(cfg.Hosts, local))
	}
	conf.ReadTold, conf.WriteTold = readTold(here(cfg)), writeTold(here(cfg))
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
		w.log("another agent is at it")
		return nil
	}
	logMetrics, stopShipping, err := w.shipLog(ctx, cfg, conf, one)
	if err != nil {
		return err
	}
	defer stopShipping()
	seen, stopWatching, err := work.watch(ctx, state)
	if err != nil {
		return err
	}
	defer stopWatching()
	drilled, stopDrilling := work.drills(ctx)
	defer stopDrilling()
	w.log("schedule %s (UTC), state in %s", cfg.Backup.Schedule, state)
	return serveAgent(ctx, one, cfg.Backup.Listen, func() string { return work.metrics() + logMetrics() + seen() + drilled() })
}

// serveAgent runs an agent, and answers for its health where it has an address.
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
	case err := <-serving: // an agent that nobody can ask would be taken for dead
		stop()
		if runErr := <-done; !errors.Is(runErr, context.Canceled) {
			err = errors.Join(err, runErr)
		}
		return err
	case err := <-done:
		if ctx.Err() != nil {
			if listen != "" {
				return <-serving // a restart needs the address
			}
			return nil // told to stop
		}
		return err
	}
}

// log tells a line with its time, for the journal.
func (w *Workflow) log(format string, args ...any) {
	w.tell("%s %s", time.Now().UTC().Format(time.RFC3339), fmt.Sprintf(format, args...))
}
