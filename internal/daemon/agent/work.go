package agent

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// grace is how long a backup has to return after its timeout.
const grace = time.Minute

// errHangs reports that a backup has not returned although its timeout has expired.
var errHangs = i18n.Errorf("a backup is stuck: a target or a host is not responding")

// result is the return value of Work.Backup.
type result struct {
	made Outcome
	err  error
}

// backupWithTimeout runs the backup with Config.Limit as its timeout. If the backup does not return
// even then, it is abandoned so that the lease can be released. This agent starts no other backup
// until the abandoned one has returned.
func (a *Agent) backupWithTimeout(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (Outcome, error) {
	if a.hanging != nil {
		select {
		case <-a.hanging:
			a.hanging = nil
		default:
			return Outcome{}, errHangs
		}
	}
	limited, cancel := context.WithTimeout(ctx, a.c.Limit)
	defer cancel()
	ended := make(chan result, 1)
	over := make(chan struct{})
	go func() {
		defer close(over)
		made, err := a.c.Work.Backup(limited, due, fence)
		ended <- result{made, err}
	}()
	late := time.NewTimer(a.c.Limit + grace)
	defer late.Stop()
	select {
	case r := <-ended:
		if r.err != nil && ctx.Err() == nil && limited.Err() != nil {
			r.err = i18n.Errorf("timed out after %s: %w", a.c.Limit, r.err)
		}
		return r.made, r.err
	case <-late.C:
		a.hanging = over
		return Outcome{}, i18n.Errorf("timed out after %s: %w", a.c.Limit, errHangs)
	}
}

// work takes the backup, records the result and sends alerts.
func (a *Agent) work(ctx context.Context, due time.Time, lease Lease) error {
	begin := a.c.Now()
	a.update(func(s *Status) { s.Working, s.LastTry = true, begin })
	var fence func(context.Context) (time.Time, error)
	if lease != nil {
		fence = lease.Fence
	}
	made, err := a.backupWithTimeout(ctx, due, fence)
	a.update(func(s *Status) { s.Working = false })
	if made.Backup != "" && ctx.Err() == nil {
		a.updateTargets(ctx, made)
	}
	id := made.Backup
	switch {
	case err == nil:
		a.succeeded(ctx, id, begin)
		return nil
	case ctx.Err() != nil: // stopped, not failed
		a.save()
	case errors.Is(err, ErrLost):
		return a.leaseLost(ctx, due, err)
	default:
		a.c.Metrics.BackupFailed()
		a.failed(ctx, id, err)
	}
	return i18n.Errorf("backup failed %d times in a row: %w", a.Status().Failures, err)
}

// leaseLost yields to the agent that has taken over, and checks or waits for its backup. Losing the
// lease does not count as a failure.
func (a *Agent) leaseLost(ctx context.Context, due time.Time, err error) error {
	if !due.IsZero() {
		if done, err := a.done(ctx, due, a.c.Now()); err == nil && done {
			a.c.Log.Info("this agent stalled, and another agent took the backup in the meantime")
			return nil
		}
	}
	return a.waitForHolder(ctx, due, err)
}

func (a *Agent) failed(ctx context.Context, id string, err error) {
	var event notify.Event
	now := a.c.Now()
	alerts, shared := a.sharedAlerts(ctx)
	a.update(func(s *Status) {
		s.Failures, s.LastError, s.LastFailure = s.Failures+1, err.Error(), now
		if shared && !s.Unshared {
			s.Notified = alerts.Failing
		}
		if !s.Notified {
			event = a.event("failure", i18n.ErrorText(err), s.Failures, id)
		}
	})
	a.notify(ctx, event)
	if a.Status().Notified {
		seen := shared && (alerts.Failing || a.share(ctx, func(t *AlertState) { t.Failing = true }))
		a.update(func(s *Status) { s.Unshared = !seen && (s.Unshared || event.Event != "") })
	}
	a.save()
}

func (a *Agent) succeeded(ctx context.Context, id string, begin time.Time) {
	now := a.c.Now()
	a.recovered(ctx, id)
	a.update(func(s *Status) {
		s.LastSuccess, s.LastBackup, s.Took = now, id, now.Sub(begin)
		s.Newest, s.CheckedAt = now, now
	})
	a.save()
	a.c.Metrics.BackupSucceeded(now.Sub(begin))
	a.c.Log.With("backup", id, "seconds", now.Sub(begin).Seconds()).Info("backup %s completed in %s", id, now.Sub(begin).Round(time.Second))
}

// recovered resets the failure count and resolves the alert, if one was sent. It does not matter which
// agent took the successful backup.
func (a *Agent) recovered(ctx context.Context, id string) {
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
	a.notify(ctx, event)
	if a.Status().Notified {
		return
	}
	a.update(func(s *Status) { s.Unshared = false })
	if alerts.Failing {
		a.share(ctx, func(t *AlertState) { t.Failing = false })
	}
}

func (a *Agent) save() {
	if err := a.c.State.Save(a.Status().SavedState); err != nil {
		a.c.Log.Warn("cannot save the agent state: %v", err)
	}
}

func (a *Agent) event(kind string, text i18n.Text, failures int, id string) notify.Event {
	return notify.Event{Event: kind, Cluster: a.c.Cluster, Agent: a.c.Who, At: a.c.Now().UTC(), Text: text.String(), Message: text, Failures: failures, Backup: id}
}

// notify sends e, unless it is the zero event. If that fails, the next round tries again.
func (a *Agent) notify(ctx context.Context, e notify.Event) {
	if e.Event != "" && a.send(ctx, e) {
		a.update(func(s *Status) { s.Notified = e.Event == "failure" })
	}
}

// send sends an event and reports whether it was delivered.
func (a *Agent) send(ctx context.Context, e notify.Event) bool {
	if a.c.Notify == nil {
		return false
	}
	if err := a.c.Notify(ctx, e); err != nil {
		a.c.Log.With("event", e.Event).Error("cannot send the %s event: %v", e.Event, err)
		return false
	}
	return true
}
