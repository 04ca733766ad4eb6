package observe

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// delayed calls first before it observes its host.
type delayed struct {
	localAsker
	first func()
}

func (l delayed) Observe(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error) {
	l.first()
	return l.localAsker.Observe(ctx, cfg)
}

// TestIntegrationCrashLoopIsNotMistakenForRevertedDisks reads crash-looping members at different times. Entries
// that one member did not have yet when it was read are no sign of a reverted disk.
func TestIntegrationCrashLoopIsNotMistakenForRevertedDisks(t *testing.T) {
	t.Parallel()
	c := newThreeMembers(t)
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
	var hosts []Target
	for i, h := range c.cfg.Hosts {
		l := delayed{localAsker{h.Name, func() { read <- struct{}{} }, &asked}, func() {}}
		if i == 2 {
			l.after, l.first = nil, func() { <-read; <-read; goOn(); stop() }
		}
		hosts = append(hosts, Target{Host: h, Asker: l})
	}
	d := diagnose.Diagnose(Gather(context.Background(), c.cfg, hosts, time.Now(), 90*time.Second, HashNone))
	if s, ok := d.Chosen(); d.Scenario != diagnose.Stopped || !ok || s.ID != "disks" || !s.Loss.None() {
		t.Errorf("got %s %s from %s, loss %+v, findings %v; want a stopped cluster that restarts from its disks without loss", d.Scenario, d.Level, s.ID, s.Loss, d.Findings)
	}
}
