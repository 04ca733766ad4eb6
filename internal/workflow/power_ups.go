package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/daemon/ups"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// onUPS stops and starts a cluster by its UPS.
type onUPS struct {
	*Workflow
	cfg  cluster.Config
	news chan func(context.Context)
	// failed is what was told last.
	failed string
	// inMemory gives the one folder for cases that the disk has no room for.
	inMemory func() (string, error)
	mu       sync.Mutex
	mains    ups.Mains
	// kept outlives this machine's own power.
	kept struct {
		// Stopped tells that a stop was begun, and no start has followed.
		Stopped bool `json:"stopped"`
		// Took is what the last stop needed.
		Took cluster.Duration `json:"took"`
	}
}

const upsApproval = "approved beforehand by power.ups"

// FollowUPS does so until ctx ends.
func (w *Workflow) FollowUPS(ctx context.Context, cfg cluster.Config) error {
	u := &onUPS{Workflow: w, cfg: cfg, news: make(chan func(context.Context), 64), mains: ups.Mains{Flicker: cfg.Power.Flicker.Or(10 * time.Second)}}
	u.inMemory = sync.OnceValues(func() (string, error) {
		dir, err := os.MkdirTemp("/dev/shm", "salvor-cases-")
		if err == nil {
			u.say("power", i18n.New("ups.no-room", dir, u.Cases))
		}
		return dir, err
	})
	if err := os.MkdirAll(filepath.Dir(u.file()), 0o700); err != nil && !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	if b, err := os.ReadFile(u.file()); err == nil && json.Unmarshal(b, &u.kept) != nil {
		w.log("%s is damaged: if the cluster is off, `salvor power on` starts it", u.file())
	}
	u.keep(u.kept.Stopped, 0) // while there is room
	w.log("following %s: the stop begins when the battery has %s left", cfg.Power.UPS, u.need())
	// A stop that has begun outlasts ctx, and has to hear of the mains and to be heard until its end.
	last, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	go u.read(last)
	go u.tellNews(last)
	u.follow(ctx)
	u.awaitNews()
	return nil
}

// awaitNews gives the webhook a moment for what is left to tell.
func (u *onUPS) awaitNews() {
	told := make(chan struct{})
	select {
	case u.news <- func(context.Context) { close(told) }:
	default:
	}
	select {
	case <-told:
	case <-time.After(5 * time.Second):
	}
}

func (u *onUPS) follow(ctx context.Context) {
	var away, backedUp, off bool
	for tries := 0; pause(ctx, 200*time.Millisecond); {
		switch want := u.want(); {
		case want == ups.Prepare && !away && !u.kept.Stopped:
			u.say("power", i18n.New("ups.battery", u.need()))
			away, backedUp = true, u.unless(ctx, func() bool { return u.want() == ups.Stop }, func(ctx context.Context) error { return u.LastBackup(ctx, u.cfg) })
		case want == ups.Stop && !off:
			away, off, tries = true, u.stop(context.WithoutCancel(ctx), backedUp), 0 // upsmon may be ending this machine
			if !off && ctx.Err() != nil && u.kept.Stopped && u.want() == ups.Run {   // nobody else would end this half stop
				u.startLast(context.WithoutCancel(ctx))
			}
		case want != ups.Run:
		case u.kept.Stopped && tries < 3:
			away, off, tries = true, false, tries+1
			u.keep(!u.start(ctx), 0)
		case u.kept.Stopped:
			u.keep(false, 0)
			away, backedUp = false, false
			u.say("power", i18n.New("ups.given-up"))
		case away:
			away, backedUp, off, u.failed = false, false, false, ""
			u.say("power-recovery", i18n.New("ups.back"))
		}
	}
}

// startLast is the one start of a service that is being ended.
func (u *onUPS) startLast(ctx context.Context) {
	back := u.start(ctx)
	if u.keep(!back, 0); back {
		u.say("power-recovery", i18n.New("ups.back"))
	}
}

func (u *onUPS) file() string {
	return filepath.Join(u.cfg.Own().State(), "ups-"+url.PathEscape(u.cfg.Cluster)+".json")
}

func (u *onUPS) keep(stopped bool, took time.Duration) {
	u.mu.Lock()
	u.kept.Stopped, u.kept.Took = stopped, cmp.Or(cluster.Duration(took.Round(time.Second)), u.kept.Took)
	u.mu.Unlock()
	b, _ := json.Marshal(u.kept) // plain data
	if err := overwrite(u.file(), fmt.Appendf(nil, "%-127s\n", b)); err != nil {
		u.say("power", i18n.New("ups.unkept", err))
	}
}

// overwrite writes a part of one sector in its place, which a full disk allows once the file is there.
func overwrite(path string, b []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close(), durable.SyncDir(filepath.Dir(path)))
}

func (u *onUPS) need() time.Duration {
	return u.kept.Took.Or(3*time.Minute) + u.cfg.Power.Margin.Or(2*time.Minute)
}

func (u *onUPS) want() ups.Want {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.mains.Want(time.Now(), u.need())
}

// say does not wait for the webhook, whose network may have no power.
func (u *onUPS) say(event string, text i18n.Text) {
	select {
	case u.news <- func(ctx context.Context) { u.notify(ctx, u.cfg, agent.Event{Event: event}, text) }:
	default:
		u.log("%s", text)
	}
}

func (u *onUPS) tellNews(ctx context.Context) {
	for {
		select {
		case tell := <-u.news:
			tell(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (u *onUPS) read(ctx context.Context) {
	const patience = 5
	for failures := 0; pause(ctx, time.Second); {
		r, err := ups.Read(ctx, u.cfg.Power.UPS)
		if err != nil {
			if failures++; failures == patience {
				u.say("ups", i18n.New("ups.silent", u.cfg.Power.UPS, err))
			}
			continue
		}
		if failures >= patience {
			u.say("ups-recovery", i18n.New("ups.heard", u.cfg.Power.UPS))
		}
		failures = 0
		u.mu.Lock()
		u.mains.Note(r, time.Now())
		u.mu.Unlock()
	}
}

// unless does something until it is overtaken, and tells whether it was done.
func (u *onUPS) unless(ctx context.Context, overtaken func() bool, do func(context.Context) error) bool {
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- do(work) }()
	for !overtaken() {
		select {
		case err := <-done:
			if err != nil && ctx.Err() == nil {
				if err.Error() != u.failed {
					u.say("power", i18n.New("ups.failed", err))
				}
				u.failed = err.Error()
				pause(ctx, 5*time.Second)
			}
			return err == nil
		case <-time.After(100 * time.Millisecond):
		}
	}
	cancel()
	select {
	case err := <-done:
		return err == nil
	case <-time.After(10 * time.Second): // a target without power may hang for good
	}
	return false
}

// withRoom keeps the next case in memory where the disk has no room for it: a battery does not
// wait until somebody has made some.
func (u *onUPS) withRoom() *Workflow {
	const room = 16 << 20
	if durable.Room(u.Cases, room) == nil {
		return u.Workflow
	}
	dir, err := u.inMemory()
	if err != nil {
		u.log("%v", err)
		return u.Workflow
	}
	w := *u.Workflow
	w.Cases = dir
	return &w
}

// stop gives up when mains return, until the first machine is told to go.
func (u *onUPS) stop(ctx context.Context, backedUp bool) bool {
	begin, whole := time.Now(), !u.kept.Stopped
	var going atomic.Bool
	return u.unless(ctx, func() bool { return !going.Load() && u.want() == ups.Run }, func(ctx context.Context) error {
		fleet, err := u.Fleet(u.cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		folder, err := u.withRoom().unattended(ctx, fleet, upsApproval, func(name string) (plan.Plan, error) {
			p, err := u.PlanPowerOff(ctx, fleet, Stopping{Grace: 30 * time.Second, Force: true}, name)
			if err = cmp.Or(ctx.Err(), err); err == nil { // what somebody else has switched off stays so
				u.keep(true, 0)
				if u.say("power", i18n.New("ups.stopping")); !backedUp {
					u.say("power", i18n.New("ups.no-backup"))
				}
			}
			return p, err
		}, func(x run.Update) { going.CompareAndSwap(false, x.Step.Action.Kind() == action.KindSwitchOff) })
		if !going.Load() {
			return err
		}
		if whole {
			u.keep(true, time.Since(begin)+30*time.Second) // and the machines' own shutdown
		}
		return errors.Join(err, u.AwaitOff(ctx, fleet, folder))
	}) || going.Load()
}

// start tells whether the cluster is back.
func (u *onUPS) start(ctx context.Context) bool {
	return u.unless(ctx, func() bool { return u.want() == ups.Stop }, func(ctx context.Context) error {
		fleet, err := u.Fleet(u.cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		_, err = u.withRoom().unattended(ctx, fleet, upsApproval, func(name string) (plan.Plan, error) { return PlanPowerOn(ctx, fleet, name) }, nil)
		return err
	})
}
