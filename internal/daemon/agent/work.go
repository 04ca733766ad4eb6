package agent

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// returnGrace is how long a backup has to return after its timeout.
const returnGrace = time.Minute

var errBackupStuck = i18n.Errorf("a backup is stuck: a target or a host is not responding")

// backupWithTimeout runs the backup with Config.Limit as its timeout. If the backup does not return
// even then, it is abandoned so that the lease can be released. This agent starts no other backup
// until the abandoned one has returned.
func (a *Agent) backupWithTimeout(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (Outcome, error) {
	if a.hanging != nil {
		select {
		case <-a.hanging:
			a.hanging = nil
		default:
			return Outcome{}, errBackupStuck
		}
	}
	limited, cancel := context.WithTimeout(ctx, a.config.Limit)
	defer cancel()
	var outcome Outcome
	var err error
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		outcome, err = a.config.Work.Backup(limited, due, fence)
	}()
	late := time.NewTimer(a.config.Limit + returnGrace)
	defer late.Stop()
	select {
	case <-returned:
		if err != nil && ctx.Err() == nil && limited.Err() != nil {
			err = i18n.Errorf("timed out after %s: %w", a.config.Limit, err)
		}
		return outcome, err
	case <-late.C:
		a.hanging = returned
		return Outcome{}, i18n.Errorf("timed out after %s: %w", a.config.Limit, errBackupStuck)
	}
}

func (a *Agent) backUpAndReport(ctx context.Context, due time.Time, lease Lease) error {
	begin := a.config.Now()
	a.update(func(s *Status) { s.Working, s.LastTry = true, begin })
	var fence func(context.Context) (time.Time, error)
	if lease != nil {
		fence = lease.Fence
	}
	outcome, err := a.backupWithTimeout(ctx, due, fence)
	a.update(func(s *Status) { s.Working = false })
	if outcome.Backup != "" && ctx.Err() == nil {
		a.updateTargets(ctx, outcome)
		a.updateDivergence(ctx, outcome.Manifest)
		a.updateLeftBehind(ctx, outcome.Manifest)
	}
	if ctx.Err() == nil {
		a.updateSpace(ctx, outcome.Short)
	}
	id := outcome.Backup
	switch {
	case err == nil:
		a.recordSuccess(ctx, id, begin)
		return nil
	case ctx.Err() != nil: // stopped, not failed
		a.save()
	case errors.Is(err, ErrLost):
		return a.leaseLost(ctx, due, err)
	default:
		a.config.Metrics.BackupFailed()
		a.recordFailure(ctx, id, err)
	}
	return i18n.Errorf("backup failed %d {time|times} in a row: %w", a.Status().Failures, err)
}

// leaseLost yields to the agent that has taken over, and checks or waits for its backup. Losing the
// lease does not count as a failure.
func (a *Agent) leaseLost(ctx context.Context, due time.Time, err error) error {
	if !due.IsZero() {
		if done, err := a.hasBackupFor(ctx, due, a.config.Now()); err == nil && done {
			a.config.Log.Info("this agent stalled, and another agent took the backup in the meantime")
			return nil
		}
	}
	return a.waitForHolder(ctx, due, err)
}

// recordFailure counts a failed backup, and sends an alert unless some agent already has.
func (a *Agent) recordFailure(ctx context.Context, id string, err error) {
	var event notify.Event
	now := a.config.Now()
	alerts, shared := a.sharedAlerts(ctx)
	a.update(func(s *Status) {
		s.Failures, s.LastError, s.LastFailure = s.Failures+1, err.Error(), now
		_ = a.config.State.Save(s.SavedState) // whoever sees the failure reads its cause there; save reports errors
		if shared && !s.Unshared {
			s.Notified = alerts.Failing
		}
		if !s.Notified {
			event = a.event("failure", i18n.ErrorText(err), s.Failures, id)
		}
	})
	a.sendBackupAlert(ctx, event)
	if a.Status().Notified {
		recorded := shared && (alerts.Failing || a.updateSharedAlerts(ctx, func(t *AlertState) { t.Failing = true }))
		a.update(func(s *Status) { s.Unshared = !recorded && (s.Unshared || event.Event != "") }) // only this agent knows of the alert
	}
	a.save()
}

func (a *Agent) recordSuccess(ctx context.Context, id string, begin time.Time) {
	now := a.config.Now()
	a.resolveFailures(ctx, id)
	a.update(func(s *Status) {
		s.LastSuccess, s.LastBackup, s.Took = now, id, now.Sub(begin)
		s.Newest, s.CheckedAt = now, now
	})
	a.save()
	a.config.Metrics.BackupSucceeded(now.Sub(begin))
	a.config.Log.With("backup", id, "seconds", now.Sub(begin).Seconds()).Info("backup %s completed in %s", id, now.Sub(begin).Round(time.Second))
}

// resolveFailures resets the failure count and resolves the alert, if one was sent. It does not matter which
// agent took the successful backup.
func (a *Agent) resolveFailures(ctx context.Context, id string) {
	var event notify.Event
	alerts, shared := a.sharedAlerts(ctx)
	a.update(func(s *Status) {
		if shared && !s.Unshared {
			s.Notified = alerts.Failing // another agent may have sent or resolved the alert
		}
		if s.Notified {
			event = a.event("recovery", i18n.Textf("backups are succeeding again"), s.Failures, id)
		}
		s.Failures, s.LastError = 0, ""
	})
	a.sendBackupAlert(ctx, event)
	if a.Status().Notified {
		return // the resolution was not delivered, so the next round tries again
	}
	a.update(func(s *Status) { s.Unshared = false })
	if alerts.Failing {
		a.updateSharedAlerts(ctx, func(t *AlertState) { t.Failing = false })
	}
}

func (a *Agent) save() {
	if err := a.config.State.Save(a.Status().SavedState); err != nil {
		a.config.Log.Warn("cannot save the agent state: %v", err)
	}
}

func (a *Agent) event(kind string, text i18n.Text, failures int, id string) notify.Event {
	return notify.Event{Event: kind, Cluster: a.config.Cluster, Agent: a.config.Who, At: a.config.Now().UTC(), Text: text.String(), Message: text, Failures: failures, Backup: id}
}

// sendBackupAlert sends e, unless it is the zero event, and records whether an alert is now unresolved.
func (a *Agent) sendBackupAlert(ctx context.Context, e notify.Event) {
	if e.Event != "" && a.send(ctx, e) {
		a.update(func(s *Status) { s.Notified = e.Event == "failure" })
	}
}

// send sends an event and reports whether it was delivered.
func (a *Agent) send(ctx context.Context, e notify.Event) bool {
	if a.config.Notify == nil {
		return false
	}
	if err := a.config.Notify(ctx, e); err != nil {
		a.config.Log.With("event", e.Event).Error("cannot send the %s event: %v", e.Event, err)
		return false
	}
	return true
}
