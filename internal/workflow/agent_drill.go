package workflow

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
)

// driller drills by schedule for an agent. Agents agree through the vault: a due time is
// done if a drill since then lies there.
type driller struct {
	*agentWork
	schedule cron.Schedule
	// tried is the due time that this agent was last at.
	tried time.Time
	// broken tells that it could not even try.
	broken bool
	text   atomic.Value
}

// drills begins, if salvor.yaml wants it, and gives the metrics and what ends it.
func (w *agentWork) drills(ctx context.Context) (text func() string, stop func()) {
	d := &driller{agentWork: w}
	d.text.Store(metrics.Drill(nil, 0))
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	var err error
	if d.schedule, err = cron.Parse(w.cfg.Drill.Schedule); err == nil {
		wg.Go(func() {
			for more := true; more; more = pause(ctx, min(slowly, time.Until(d.schedule.Next(time.Now().UTC())))) {
				if err := d.round(ctx); err != nil && ctx.Err() == nil && !d.broken {
					d.broken = d.notify(ctx, d.cfg, agent.Event{Event: "drill"}, i18n.New("drill.impossible", err))
				}
			}
		})
	}
	return func() string { s, _ := d.text.Load().(string); return s }, func() { cancel(); wg.Wait() }
}

func (d *driller) round(ctx context.Context) error {
	v, err := OpenVault(d.cfg, backup.Options{Write: true})
	if err != nil {
		return err
	}
	defer v.Close()
	due := d.schedule.Last(time.Now().UTC())
	t, noTurn := takeTurn(ctx, here(d.cfg), "/salvor/drill", d.By, turnTTL)
	if noTurn == nil {
		defer func() { _ = t.End(ctx) }() // or it runs out
	}
	last, err := d.Drills(ctx, v, d.cfg.Cluster, 1)
	late := time.Since(due)
	if len(last) > 0 {
		late = time.Since(d.schedule.Next(last[0].At))
	}
	d.text.Store(metrics.Drill(last, late))
	// No turn also means that etcd is in trouble, which is no time for a drill.
	if mine := noTurn == nil; !mine || err != nil || late < 0 || due.Equal(d.tried) || time.Since(due) > time.Hour {
		return err
	}
	d.tried = due
	r, err := d.Drill(ctx, v, d.cfg, "")
	if err != nil {
		return err
	}
	err = d.KeepDrill(ctx, v, d.cfg, &r)
	d.text.Store(metrics.Drill([]drill.Record{r}, 0))
	d.tellDrill(ctx, r, d.broken || len(last) > 0 && len(last[0].Findings) > 0)
	return err
}

func (d *driller) tellDrill(ctx context.Context, r drill.Record, wasBad bool) {
	d.broken = false
	for _, f := range r.Findings {
		d.notify(ctx, d.cfg, agent.Event{Event: "drill", Backup: r.Backup}, f.Text)
	}
	if d.log("drill of %s: %s, %d findings", r.Backup, i18n.Took(r.RTO()), len(r.Findings)); wasBad && len(r.Findings) == 0 {
		d.notify(ctx, d.cfg, agent.Event{Event: "drill-recovery", Backup: r.Backup}, i18n.New("drill.passed"))
	}
}
