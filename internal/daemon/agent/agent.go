// Package agent is the backup service. Run starts it on a host, together with WAL shipping, the
// watcher that alerts on findings, and the scheduled drills.
//
// Agent is its scheduler. It decides when a backup is due, which of several agents takes it, when to
// retry, and when to send alerts. A backup counts as done when it is in the vault, not when an agent
// remembers taking it, so agents only need to agree on who holds the lease.
package agent

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// Work is the work that an agent schedules.
type Work interface {
	// Newest returns the creation time of the newest completed backup, or zero. It ignores backups
	// dated in the future and, if this agent can test-restore, unproven ones.
	Newest(ctx context.Context) (time.Time, error)
	// Backup takes a backup, test-restores it and maintains the vault. If due is not zero and a backup
	// taken since then was never test-restored, it test-restores that one instead. fence returns the
	// deadline for committing the backup, and may be nil. The result can be valid despite an error,
	// for example if the test restore failed.
	Backup(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (Outcome, error)
	// Lacking returns the newest backup and the targets that have no copy of it.
	Lacking(ctx context.Context) (Outcome, error)
}

// ErrLost is returned by Lease.Fence if the lease has expired. The agent stalled, and another may
// have taken over.
var ErrLost = i18n.Errorf("the backup lease was lost")

// Lease is the exclusive right to take a backup.
type Lease interface {
	Fence(ctx context.Context) (until time.Time, err error)
	End(ctx context.Context) error
}

// ErrTaken is returned by Config.Acquire if another agent holds the lease.
var ErrTaken = i18n.Errorf("another agent is already taking a backup")

// Config configures an Agent.
type Config struct {
	Cluster  string // the cluster's name, for alerts
	Who      string // the name of this agent
	Schedule cron.Schedule
	Jitter   time.Duration
	// FirstDue, if set, is a due time in addition to the schedule. It has no jitter.
	FirstDue time.Time
	Work     Work
	// Acquire acquires the lease. It returns ErrTaken if another agent holds it. After any other error,
	// such as a lost quorum, the agents proceed in order of Rank, and each first checks whether an
	// earlier one has succeeded.
	Acquire func(ctx context.Context) (Lease, error)
	// Rank is this agent's position among all agents, starting at 0. Stagger is the delay per rank.
	Rank    int
	Stagger time.Duration
	// Notify sends an alert or its resolution. It may be nil.
	Notify func(ctx context.Context, e notify.Event) error
	// Watched is true if a watcher sends the alerts for findings.
	Watched bool
	// ReadAlerts and WriteAlerts access the alert state that a cluster's agents share. If they are nil
	// or fail, each agent relies on its own state.
	ReadAlerts  func(ctx context.Context) (AlertState, error)
	WriteAlerts func(ctx context.Context, t AlertState) error
	State       Store
	Log         logging.Logger
	// Metrics receives the agent's metrics. By default, the agent has an exporter of its own.
	Metrics *metrics.Exporter
	// Backoff is the delay after the first failure. It doubles up to MaxBackoff.
	Backoff, MaxBackoff time.Duration
	// Limit is the timeout for a backup and its test restore. It also limits how long another agent may
	// hold the lease without producing a backup. The default is 12 hours.
	Limit time.Duration
	Now   func() time.Time
}

// Agent takes backups when they are due.
type Agent struct {
	config  Config
	hanging chan struct{} // closed when a timed-out backup finally returns; nil if none is hanging
	busy    sync.Mutex    // one backup at a time

	mu     sync.Mutex
	status Status
}

// Status is an agent's current state.
type Status struct {
	SavedState
	Due          time.Time // the last due time
	Next         time.Time // when it acts next
	Working      bool
	Newest       time.Time // creation time of the newest completed backup in the vault
	LeaseTakenAt time.Time // since when another agent has held the lease; zero if none does
	CheckedAt    time.Time // when the vault was last checked
}

// New returns an agent. Unset fields of c get their defaults.
func New(c Config) (*Agent, error) {
	if c.Work == nil || c.State == nil {
		return nil, i18n.Errorf("create agent: Work and State are required")
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Metrics == nil {
		c.Metrics = metrics.NewExporter()
	}
	c.Backoff = cmp.Or(c.Backoff, time.Minute)
	c.MaxBackoff = cmp.Or(c.MaxBackoff, time.Hour)
	c.Limit = cmp.Or(c.Limit, 12*time.Hour)
	c.Stagger = cmp.Or(c.Stagger, 2*time.Minute)
	r, err := c.State.Load()
	if err != nil {
		return nil, err
	}
	r.LastTry = time.Time{} // a restart usually follows a fix, so it ends the backoff
	a := &Agent{config: c, status: Status{SavedState: r}}
	c.Metrics.Register(a.gauges)
	return a, nil
}

// Status returns the agent's current state.
func (a *Agent) Status() Status {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.status
}

func (a *Agent) update(change func(*Status)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.status)
}

// maxSleep limits each sleep, so that a change of the clock is noticed.
const maxSleep = 5 * time.Minute

// Run takes backups until ctx is done. It takes a single backup to make up for any that were missed
// while the agent was down.
func (a *Agent) Run(ctx context.Context) error {
	var jitterFor time.Time // the due time that the jitter was drawn for
	var jitter time.Duration
	for ctx.Err() == nil {
		now := a.config.Now()
		due := a.config.Schedule.Last(now)
		if first := a.config.FirstDue; first.After(due) && !first.After(now) {
			due, jitterFor, jitter = first, first, 0
		}
		if !due.Equal(jitterFor) {
			jitterFor, jitter = due, rand.N(max(a.config.Jitter, 1)) // rand.N rejects 0
		}
		a.busy.Lock()
		at := a.nextRun(ctx, due, jitter, now)
		a.busy.Unlock()
		a.update(func(s *Status) { s.Due, s.Next = due, at })
		if left := at.Sub(now); left > 0 {
			if err := wait.Sleep(ctx, min(left, maxSleep)); err != nil {
				return err
			}
			continue
		}
		a.busy.Lock()
		err := a.tryBackup(ctx, due, a.config.Rank)
		a.busy.Unlock()
		if err != nil && ctx.Err() == nil {
			a.config.Log.Error("%v", err)
		}
	}
	return ctx.Err()
}

func (a *Agent) nextRun(ctx context.Context, due time.Time, jitter time.Duration, now time.Time) time.Time {
	s := a.Status()
	next := a.config.Schedule.Next(now)
	covered, err := a.hasBackupFor(ctx, due, now)
	if err == nil && covered || due.IsZero() {
		return next // its jitter is drawn when it becomes due
	}
	at := due.Add(jitter)
	if s.Failures > 0 {
		if again := s.LastTry.Add(a.backoffAfter(s.Failures)); again.After(at) && !s.LastTry.After(now) { // unless the clock was set back
			at = again
		}
	}
	if retry := s.Retry; retry.After(at) && retry.Sub(now) <= a.config.Backoff { // a later retry means that the clock was set back
		at = retry
	}
	return at
}

func (a *Agent) backoffAfter(failures int) time.Duration {
	delay := a.config.Backoff
	for i := 1; i < failures && delay < a.config.MaxBackoff; i++ {
		delay *= 2
	}
	return min(delay, a.config.MaxBackoff)
}

// hasBackupFor reports whether the vault has a backup for a due time, and if so resolves the alerts.
// A backup dated in the future does not count: a clock was set back, and waiting would leave a gap.
func (a *Agent) hasBackupFor(ctx context.Context, due, now time.Time) (bool, error) {
	covers := func(newest time.Time) bool { return !newest.Before(due) && !newest.After(now.Add(time.Minute)) }
	if s := a.Status(); !s.Newest.IsZero() && covers(s.Newest) {
		return true, nil // no need to list the vault again
	}
	newest, err := a.config.Work.Newest(ctx)
	if err != nil {
		return false, err
	}
	a.update(func(s *Status) { s.Newest, s.CheckedAt = newest, now })
	if !covers(newest) {
		return false, nil
	}
	a.update(func(s *Status) { s.LeaseTakenAt = time.Time{} })
	if s := a.Status(); s.Failures > 0 || s.Notified { // another agent succeeded
		a.resolveFailures(ctx, "")
		a.save()
	}
	a.recheckTargets(ctx)
	return true, nil
}

// Once takes one backup now, whether or not one is due. It returns ErrTaken if another agent is
// already taking one.
func (a *Agent) Once(ctx context.Context) error { return a.tryBackup(ctx, time.Time{}, a.config.Rank) }

// BackUpUnscheduled takes an unscheduled backup while Run is running. It waits for any backup in progress, and
// then proceeds only if wanted returns true.
func (a *Agent) BackUpUnscheduled(ctx context.Context, wanted func() bool) error {
	a.busy.Lock()
	defer a.busy.Unlock()
	if !wanted() {
		return nil
	}
	return a.tryBackup(ctx, time.Time{}, 0) // rank 0, because no other agent competes for this backup
}

// tryBackup attempts one backup. If due is zero, it does so regardless of what the vault has.
func (a *Agent) tryBackup(ctx context.Context, due time.Time, rank int) error {
	var lease Lease
	var err error
	if a.config.Acquire != nil {
		lease, err = a.config.Acquire(ctx)
	}
	if errors.Is(err, ErrTaken) {
		return a.waitForHolder(ctx, due, err)
	}
	a.update(func(s *Status) { s.LeaseTakenAt = time.Time{} })
	if err != nil {
		a.config.Log.Warn("cannot acquire the backup lease, possibly because etcd has no quorum: %v; continuing after the agents of lower rank", err)
		if err := wait.Sleep(ctx, time.Duration(rank)*a.config.Stagger); err != nil {
			return err
		}
	}
	if lease != nil {
		defer a.release(ctx, lease)
	}
	if !due.IsZero() {
		if done, err := a.hasBackupFor(ctx, due, a.config.Now()); err == nil && done {
			return nil // another agent took it in the meantime
		}
	}
	return a.backUpAndReport(ctx, due, lease)
}

func (a *Agent) release(ctx context.Context, lease Lease) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	if err := lease.End(ctx); err != nil {
		a.config.Log.Warn("cannot release the backup lease, which will expire instead: %v", err)
	}
}

// waitForHolder schedules a retry while another agent holds the lease. Either its backup will
// appear in the vault, or its lease will expire. A holder that hangs for longer than Config.Limit
// is a failure.
func (a *Agent) waitForHolder(ctx context.Context, due time.Time, err error) error {
	now := a.config.Now()
	since := now
	a.update(func(s *Status) {
		s.Retry = now.Add(min(a.config.Backoff/4, 5*time.Second))
		if s.LeaseTakenAt.IsZero() || s.LeaseTakenAt.After(now) {
			s.LeaseTakenAt = now
		}
		since = s.LeaseTakenAt
	})
	if due.IsZero() || now.Sub(since) <= a.config.Limit {
		return err
	}
	err = i18n.Errorf("no backup has been completed for %s: %w", now.Sub(since).Round(time.Minute), err)
	a.update(func(s *Status) { s.LastTry = now })
	a.recordFailure(ctx, "", err)
	return err
}
