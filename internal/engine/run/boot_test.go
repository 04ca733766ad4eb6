package run

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// booting makes the plan wait for b to boot, after a's directory has been moved.
func (x *fixture) booting(boot action.BootSession) {
	x.p.Steps = []plan.Step{x.p.Steps[0], {ID: "await-boot@b", Host: "b", Action: action.AwaitBoot{BootSession: boot}, Needs: []plan.StepID{"set-aside@a"}}, x.p.Steps[1]}
	x.p.Steps[2].Needs = []plan.StepID{"await-boot@b"}
}

// A host that the plan waits for may be off at first. It is locked as soon as it is up.
func TestBootingHostMayBeUnreachable(t *testing.T) {
	x := twoHosts(t)
	x.booting(action.BootSession{})
	x.dead["a"] = true
	if err := x.runner().Run(t.Context(), x.p); !errors.Is(err, errNoRoute) {
		t.Errorf("a is off and no step waits for it: got %v, want errNoRoute", err)
	}

	x = twoHosts(t)
	x.booting(action.BootSession{})
	x.dead["b"] = true
	r := x.runner()
	r.OnUpdate = func(u Update) {
		if u.Step.ID == "await-boot@b" && u.Event == casefile.EventStarted {
			x.dead["b"] = false
		}
	}
	if err := r.Run(t.Context(), x.p); err != nil || x.moved() != "ab" {
		t.Fatalf("got %v and moved %q, want success and ab", err, x.moved())
	}
	if b, err := x.runner().Fleet.Host("b"); err != nil || !errors.Is(b.Lock(t.Context(), transport.NewOwner("case-2")), transport.ErrLocked) {
		t.Errorf("b was changed without its lock (%v)", err)
	}
}

func TestRunWaitsForNewBootID(t *testing.T) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		t.Fatal(err)
	}
	x := twoHosts(t)
	x.booting(action.BootSession{Boot: strings.TrimSpace(string(id))})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := x.runner()
	r.OnUpdate = func(u Update) {
		if u.Step.ID == "await-boot@b" {
			time.AfterFunc(time.Second, cancel)
		}
	}
	if err := r.Run(ctx, x.p); !errors.Is(err, context.Canceled) || x.moved() != "a" {
		t.Errorf("got %v and moved %q, want context.Canceled and a", err, x.moved())
	}
}

// Even a power-on fails if another case holds the lock.
func TestOnlyPowerOnToleratesUnwritableLock(t *testing.T) {
	for task, want := range map[plan.Task]string{plan.TaskPowerOn: "ab", plan.TaskReboot: ""} {
		x := twoHosts(t)
		x.p.Task = task
		if err := os.MkdirAll(x.at("b", "state/lock"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := x.runner().Run(t.Context(), x.p); x.moved() != want {
			t.Errorf("%s: got %v and moved %q, want %q", task, err, x.moved(), want)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		x := twoHosts(t)
		x.p.Task = plan.TaskPowerOn
		if err := x.runner().Fleet.Lock(t.Context(), transport.NewOwner("case-2")); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		if err := x.runner().Run(t.Context(), x.p); !errors.Is(err, transport.ErrLocked) || time.Since(begin) >= orphanTimeout {
			t.Errorf("got %v after %s, want ErrLocked immediately", err, time.Since(begin))
		}
	})
}

func TestStoppedHintDependsOnTask(t *testing.T) {
	for task, want := range map[plan.Task]string{plan.TaskPowerOff: "salvor cluster power on", "": "salvor case rollback"} {
		r := &Runner{schedule: schedule{plan: plan.Plan{Task: task}}}
		var s *Stopped
		if !errors.As(r.stopped(plan.Step{}, errTest), &s) || !strings.Contains(s.Hint().String(), want) {
			t.Errorf("%q: got %+v, want a hint with %q", task, s, want)
		}
	}
}
