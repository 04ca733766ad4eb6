package agent

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// publishTimeout covers the slow checks of a status and its upload.
const publishTimeout = 2 * time.Minute

// statusRound is the status after one diagnosis.
type statusRound struct {
	// document builds the status on first use, so an agent that does not publish makes no checks.
	document func() fleet.Document
	// preferred is true if no other agent knows more. The shipping agent alone knows of gaps in the log.
	preferred bool
}

// startPublishing returns the function that publishes the status for `salvor fleet` after a diagnosis.
// It never blocks. The agents coordinate through each target instead of etcd, which may be down: one
// takes over when the status of another has become old.
func (a *agentWork) startPublishing(ctx context.Context, hosts *rpc.Fleet, scheduler *Agent) func(workflow.Observation) {
	lanes, err := a.startStatusLanes(ctx)
	if err != nil {
		a.w.Progress.Log.Warn("cannot publish the status for `salvor fleet`: %v", err)
	}
	reporter := &status.Reporter{Config: a.cfg, Hosts: hosts}
	return func(seen workflow.Observation) {
		backups := scheduler.Status()
		view := status.AgentView{Observation: seen, NewestBackup: backups.Newest, BackupsFail: backups.LastError != ""}
		round := statusRound{preferred: a.cfg.Managed != nil}
		if a.shipper != nil {
			view.Log, round.preferred = a.shipper.Statuses(), a.shipper.Shipping()
		}
		round.document = sync.OnceValue(func() fleet.Document {
			d := fleet.Document{Agent: a.w.By, KubeSystemUID: view.KubeSystemUID(), Every: a.cfg.Watch.Every}
			d.Report, d.Checked = reporter.Report(ctx, view)
			return d
		})
		for _, l := range lanes {
			select {
			case <-l.rounds: // the lane is busy, and skips that round
			default:
			}
			l.rounds <- round
		}
	}
}

// statusLane publishes to one target, so that a target that hangs delays no other.
type statusLane struct {
	*agentWork
	store  *raftlog.Store
	target target.Target
	writer *heartbeat.Writer
	rounds chan statusRound
}

func (a *agentWork) startStatusLanes(ctx context.Context) (lanes []statusLane, err error) {
	v, err := backup.OpenVault(a.cfg, backup.Options{Write: true})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = v.Close() })
	store, err := v.Log(ctx, a.cfg.Cluster) // the status has the same targets and signing key as the log
	if err != nil {
		return nil, err
	}
	for _, t := range store.Targets {
		l := statusLane{a, store, t, heartbeat.NewWriter(t, a.cfg.Cluster), make(chan statusRound, 1)}
		lanes = append(lanes, l)
		go l.run(ctx) // not awaited, because a target may hang
	}
	return lanes, nil
}

func (l statusLane) run(ctx context.Context) {
	log, export := l.w.Progress.Log.With("target", l.target.Name()), l.metrics.Publisher()
	var failures int
	var lastSuccess time.Time
	for ctx.Err() == nil {
		export(metrics.StatusPublisher(l.target.Name(), failures, lastSuccess))
		var err error
		select {
		case <-ctx.Done():
		case round := <-l.rounds:
			err = l.publish(ctx, round)
		}
		switch {
		case ctx.Err() != nil:
		case err != nil:
			if failures++; failures == 1 {
				log.Warn("cannot publish the status for `salvor fleet`: %v", err)
			}
		default:
			if failures > 0 {
				log.Info("target %s is receiving the status again", l.target.Name())
			}
			failures, lastSuccess = 0, time.Now()
		}
	}
}

func (l statusLane) publish(ctx context.Context, round statusRound) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	if !round.preferred {
		if active, err := l.writer.OtherIsActive(ctx, 2*time.Duration(l.cfg.Watch.Every)); active || err != nil {
			return err
		}
	}
	if err := l.store.Prepared(ctx, l.target); err != nil {
		return err
	}
	return round.document().Publish(ctx, l.writer, l.store.Signer)
}
