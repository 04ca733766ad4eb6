package observe

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// delayed asks a host only once something has happened.
type delayed struct {
	here
	first func()
}

func (l delayed) Observe(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error) {
	l.first()
	return l.here.Observe(ctx, cfg)
}

// TestReadWhileItWasDown: members that end and are started again all the time are read
// at moments of their own. What one had not yet when it was read is no sign that its disk
// was put back in time.
func TestReadWhileItWasDown(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	goOn := func() {
		for i := range c.procs {
			c.start(i)
		}
		c.ready()
	}
	stop := func() {
		for i := range c.procs {
			c.kill(i)
		}
	}
	c.ready()
	stop()
	var asked atomic.Int32
	read := make(chan struct{}, 2)
	var hosts []Reached
	for i, h := range c.cfg.Hosts {
		l := delayed{here{h.Name, func() { read <- struct{}{} }, &asked}, func() {}}
		if i == 2 {
			l.after, l.first = nil, func() { <-read; <-read; goOn(); stop() }
		}
		hosts = append(hosts, Reached{Host: h, Asker: l})
	}
	d := diagnose.Diagnose(Gather(context.Background(), c.cfg, hosts, time.Now(), 90*time.Second, HashNone))
	if s, ok := d.Chosen(); d.Scenario != diagnose.Stopped || !ok || s.ID != "disks" || !s.Loss.None() {
		t.Errorf("%s %s from %s, loss %+v, %v", d.Scenario, d.Level, s.ID, s.Loss, codesOf(d))
	}
}
