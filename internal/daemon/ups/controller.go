package ups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/notify"
	"github.com/salvor-project/salvor/internal/workflow/power"
)

// controller stops and starts a cluster according to the state of its UPS.
type controller struct {
	w      *workflow.Workflow
	alerts notify.Notifier
	cfg    cluster.Config
	events chan func(context.Context)
	// lastError is the last error that was reported, to avoid repeating it.
	lastError string
	// inMemory returns a directory in tmpfs for cases that do not fit on the disk.
	inMemory func() (string, error)
	mu       sync.Mutex
	mains    Mains
	// saved is the state that survives a power loss on this host.
	saved struct {
		// Stopped is true from the start of a shutdown until the next startup.
		Stopped bool `json:"stopped"`
		// Took is the duration of the last shutdown.
		Took cluster.Duration `json:"took"`
	}
}

const approval = "approved beforehand by power.ups"

// Follow stops and starts the cluster as power fails and returns, until ctx is done.
func Follow(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) error {
	u := &controller{w: w, alerts: notify.New(w, cfg), cfg: cfg, events: make(chan func(context.Context), 64), mains: Mains{Flicker: cfg.Power.Flicker.Or(10 * time.Second)}}
	u.inMemory = sync.OnceValues(func() (string, error) {
		dir, err := os.MkdirTemp("/dev/shm", "salvor-cases-")
		if err == nil {
			u.enqueue(notify.Power(notify.StageNoRoom), i18n.New("ups.no-room",
				"%[2]s has no free space. Cases are stored in %[1]s, which does not survive a reboot.", dir, u.w.Cases))
		}
		return dir, err
	})
	if err := os.MkdirAll(filepath.Dir(u.stateFile()), 0o700); err != nil && !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	if b, err := os.ReadFile(u.stateFile()); err == nil && json.Unmarshal(b, &u.saved) != nil {
		w.Progress.Log.Error("%s is damaged: if the cluster is off, start it with `salvor cluster power on`", u.stateFile())
	}
	u.save(u.saved.Stopped, 0) // create the file while the disk has free space
	w.Progress.Log.Info("monitoring UPS %s: shutdown starts when the battery has %s left", cfg.Power.UPS, u.runtimeNeeded())
	// A shutdown in progress outlives ctx, and needs UPS readings and notifications until it ends.
	background, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	go u.pollUPS(background)
	go u.sendEvents(background)
	var check sync.WaitGroup
	defer check.Wait()
	check.Go(func() { u.warnOfUnlistedNodes(ctx) })
	u.follow(ctx)
	u.flushEvents()
	return nil
}

// warnOfUnlistedNodes tells the operator before a power failure which nodes are not covered. They are not
// added: salvor.yaml is the approval to switch a host off, and the only way to find it afterwards.
func (u *controller) warnOfUnlistedNodes(ctx context.Context) {
	in, err := gather.Inventory(ctx, u.w, u.cfg)
	if err != nil {
		return // the cluster may be off
	}
	if names := power.UnlistedNodes(u.cfg, in); len(names) > 0 {
		u.w.Progress.Log.Warn("these nodes will not be shut down: %s; run `salvor setup init --add-workers` and restart this service", strings.Join(names, ", "))
	}
}

func (u *controller) flushEvents() {
	flushed := make(chan struct{})
	select {
	case u.events <- func(context.Context) { close(flushed) }:
	default:
	}
	select {
	case <-flushed:
	case <-time.After(5 * time.Second):
	}
}

// follow acts on the state of the UPS: it takes a backup when mains power fails, stops the cluster
// before the battery runs out, and makes up to three attempts to start it when power is back.
func (u *controller) follow(ctx context.Context) {
	var onBattery, backedUp, off bool
	for tries := 0; wait.Sleep(ctx, 200*time.Millisecond) == nil; {
		switch want := u.want(); {
		case want == Prepare && !onBattery && !u.saved.Stopped:
			u.enqueue(notify.Event{Event: "power"}, i18n.New("ups.battery",
				"Mains power has failed. Taking a backup; the cluster will shut down when the battery has %s left.", u.runtimeNeeded()))
			onBattery = true
			backedUp = u.runUnless(ctx, func() bool { return u.want() == Stop }, func(ctx context.Context) error { return power.FinalBackup(ctx, u.w, u.cfg) })
		case want == Stop && !off:
			onBattery, tries = true, 0
			off = u.stop(context.WithoutCancel(ctx), backedUp)                  // upsmon may be shutting down this host
			if !off && ctx.Err() != nil && u.saved.Stopped && u.want() == Run { // no other process would undo this partial shutdown
				u.startBeforeExit(context.WithoutCancel(ctx))
			}
		case want != Run: // all later cases have stable mains power
		case u.saved.Stopped && tries < 3:
			onBattery, off, tries = true, false, tries+1
			u.save(!u.tryStart(ctx), 0)
		case u.saved.Stopped:
			u.save(false, 0)
			onBattery, backedUp = false, false
			u.enqueue(notify.Power(notify.StageGivenUp), i18n.New("ups.given-up",
				"The cluster did not fully come back and needs an operator. Run `salvor diagnose` and `salvor cluster power on`."))
		case onBattery:
			onBattery, backedUp, off, u.lastError = false, false, false, ""
			u.enqueue(notify.Event{Event: "power-recovery"}, powerBackText())
		}
	}
}

// startBeforeExit makes a single attempt to start the cluster while the service is terminating.
func (u *controller) startBeforeExit(ctx context.Context) {
	started := u.tryStart(ctx)
	u.save(!started, 0)
	if started {
		u.enqueue(notify.Event{Event: "power-recovery"}, powerBackText())
	}
}

func (u *controller) stateFile() string {
	return filepath.Join(u.cfg.LocalHost().StatePath(), "ups-"+url.PathEscape(u.cfg.Cluster)+".json")
}

// save records whether the cluster is stopped, and the duration of the shutdown unless that is zero.
func (u *controller) save(stopped bool, took time.Duration) {
	u.mu.Lock()
	u.saved.Stopped, u.saved.Took = stopped, cmp.Or(cluster.Duration(took.Round(time.Second)), u.saved.Took)
	u.mu.Unlock()
	b, _ := json.Marshal(u.saved)                                                     // cannot fail
	if err := overwrite(u.stateFile(), fmt.Appendf(nil, "%-127s\n", b)); err != nil { // padded, to cover a longer earlier state
		u.enqueue(notify.Power(notify.StageUnsaved), i18n.New("ups.unkept",
			"If this host also loses power, run `salvor cluster power on` manually afterwards: %s", err))
	}
}

// overwrite writes less than one sector in place. That works on a full disk once the file exists.
func overwrite(path string, b []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close(), durable.SyncDir(filepath.Dir(path)))
}

func (u *controller) runtimeNeeded() time.Duration {
	return u.saved.Took.Or(3*time.Minute) + u.cfg.Power.Margin.Or(2*time.Minute)
}

func (u *controller) want() Want {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.mains.Want(time.Now(), u.runtimeNeeded())
}

// enqueue queues a notification without waiting for the webhook, whose network may have no power.
func (u *controller) enqueue(event notify.Event, text i18n.Text) {
	select {
	case u.events <- func(ctx context.Context) { u.alerts.Send(ctx, event, text) }:
	default:
		u.w.Progress.Log.Warn("%s", text)
	}
}

func (u *controller) sendEvents(ctx context.Context) {
	for {
		select {
		case send := <-u.events:
			send(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (u *controller) pollUPS(ctx context.Context) {
	const maxFailures = 5
	for failures := 0; wait.Sleep(ctx, time.Second) == nil; {
		r, err := Read(ctx, u.cfg.Power.UPS)
		if err != nil {
			failures++
			if failures == maxFailures {
				u.enqueue(notify.Event{Event: "ups"}, i18n.New("ups.silent",
					"UPS %s cannot be read, so a power failure would go unnoticed: %s", u.cfg.Power.UPS, err))
			}
			continue
		}
		if failures >= maxFailures {
			u.enqueue(notify.Event{Event: "ups-recovery"}, i18n.New("ups.heard", "UPS %s is responding again.", u.cfg.Power.UPS))
		}
		failures = 0
		u.mu.Lock()
		u.mains.Record(r, time.Now())
		u.mu.Unlock()
	}
}

// runUnless runs do, and cancels it as soon as obsolete returns true. It reports whether do
// succeeded.
func (u *controller) runUnless(ctx context.Context, obsolete func() bool, do func(context.Context) error) bool {
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- do(work) }()
	for !obsolete() {
		select {
		case err := <-done:
			if err != nil && ctx.Err() == nil {
				if err.Error() != u.lastError {
					u.enqueue(notify.Power(notify.StageFailed), i18n.New("ups.failed", "Error while handling the power failure: %s", err))
				}
				u.lastError = err.Error()
				_ = wait.Sleep(ctx, 5*time.Second)
			}
			return err == nil
		case <-time.After(100 * time.Millisecond):
		}
	}
	cancel()
	select {
	case err := <-done:
		return err == nil
	case <-time.After(10 * time.Second): // a target without power may hang forever
	}
	return false
}

// withCaseSpace returns a Workflow that stores cases in memory if the disk is full. The battery will
// not last until an operator has freed space.
func (u *controller) withCaseSpace() *workflow.Workflow {
	const room = 16 << 20
	if durable.CheckFreeSpace(u.w.Cases, room) == nil {
		return u.w
	}
	dir, err := u.inMemory()
	if err != nil {
		u.w.Progress.Log.Warn("%v", err)
		return u.w
	}
	w := *u.w
	w.Cases = dir
	return &w
}

// stop shuts the cluster down, and reports whether it is off. It aborts if power returns before the
// first host is switched off.
func (u *controller) stop(ctx context.Context, backedUp bool) bool {
	begin, firstAttempt := time.Now(), !u.saved.Stopped
	var switchingOff atomic.Bool
	return u.runUnless(ctx, func() bool { return !switchingOff.Load() && u.want() == Run }, func(ctx context.Context) error {
		fleet, err := u.w.Fleet(u.cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		caseDir, err := u.withCaseSpace().RunUnattended(ctx, fleet, approval, func(name string) (plan.Plan, error) {
			p, err := power.PlanOff(ctx, u.w, fleet, power.StopOptions{Grace: 30 * time.Second, Force: true}, name)
			if err = cmp.Or(ctx.Err(), err); err == nil { // record only our own shutdowns, so that we never undo an operator's
				u.save(true, 0)
				u.enqueue(notify.Power(notify.StageStopping), i18n.New("ups.stopping", "The battery is running low. Shutting down the cluster."))
				if !backedUp {
					u.enqueue(notify.Power(notify.StageNoBackup), i18n.New("ups.no-backup", "No backup was taken before the shutdown."))
				}
			}
			return p, err
		}, func(x run.Update) { switchingOff.CompareAndSwap(false, x.Step.Action.Kind() == action.KindSwitchOff) })
		if !switchingOff.Load() {
			return err
		}
		if firstAttempt {
			u.save(true, time.Since(begin)+30*time.Second) // allow for the hosts' own shutdown
		}
		return errors.Join(err, power.AwaitOff(ctx, u.w.Progress, fleet, caseDir))
	}) || switchingOff.Load()
}

func (u *controller) tryStart(ctx context.Context) bool {
	return u.runUnless(ctx, func() bool { return u.want() == Stop }, func(ctx context.Context) error {
		fleet, err := u.w.Fleet(u.cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		_, err = u.withCaseSpace().RunUnattended(ctx, fleet, approval, func(name string) (plan.Plan, error) { return power.PlanOn(ctx, fleet, name) }, nil)
		return err
	})
}

func powerBackText() i18n.Text {
	return i18n.New("ups.back", "Mains power is back, and everything that was stopped is running again.")
}
