package agent

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/drills"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// drillScheduler runs an agent's scheduled drills. Agents coordinate through the vault: a
// scheduled run counts as done if the vault has a drill record from that time or later.
type drillScheduler struct {
	*agentWork
	schedule cron.Schedule
	// lastTried is the last scheduled time for which this agent attempted a drill.
	lastTried time.Time
	// alerted is true after an alert that a drill could not be started.
	alerted bool
	publish func(metrics.Set)
}

// runDrills runs the scheduled drills until ctx is done, if salvor.yaml configures any.
func (a *agentWork) runDrills(ctx context.Context) {
	schedule, err := cron.Parse(a.cfg.Drill.Schedule)
	d := &drillScheduler{agentWork: a, schedule: schedule, publish: a.metrics.Publisher()}
	d.publish(metrics.Drill(nil, 0))
	if err != nil {
		return // no schedule; an invalid one is rejected with salvor.yaml
	}
	a.awaitPeers()
	for {
		if err := d.round(ctx); err != nil && ctx.Err() == nil && !d.alerted {
			d.alerted = d.alerts.Send(ctx, notify.Event{Event: "drill"}, i18n.New("drill.impossible", "The agent cannot run a drill: %s", err))
		}
		if wait.Sleep(ctx, min(slowInterval, time.Until(schedule.Next(time.Now().UTC())))) != nil {
			return
		}
	}
}

// round publishes the drill metrics, and runs a drill if one became due within the last hour.
func (d *drillScheduler) round(ctx context.Context) error {
	v, err := backup.OpenVault(d.cfg, backup.Options{Write: true})
	if err != nil {
		return err
	}
	defer v.Close()
	due := d.schedule.Last(time.Now().UTC())
	lease, leaseErr := acquireLease(ctx, localConfig(d.cfg), "/salvor/drill", d.w.By, backups.LeaseTTL)
	if lease != nil {
		defer func() { _ = lease.End(ctx) }() // otherwise the lease expires
	}
	last, err := drills.History(ctx, d.w.Progress, v, d.cfg.Cluster, 1)
	overdue := time.Since(due)
	if len(last) > 0 {
		overdue = time.Since(d.schedule.Next(last[0].At))
	}
	d.publish(metrics.Drill(last, overdue))
	// Only the lease holder runs the drill. Failing to get the lease can also mean that etcd is
	// unhealthy, which is a bad time for a drill.
	if leaseErr != nil || err != nil || overdue < 0 || due.Equal(d.lastTried) || time.Since(due) > time.Hour {
		return err
	}
	d.lastTried = due
	r, err := drills.Run(ctx, d.w, v, d.cfg, "")
	if err != nil {
		return err
	}
	err = drills.Save(ctx, d.w.Progress, v, d.cfg, &r)
	d.publish(metrics.Drill([]drill.Record{r}, 0))
	d.notifyDrill(ctx, r, d.alerted || len(last) > 0 && len(last[0].Findings) > 0)
	return err
}

func (d *drillScheduler) notifyDrill(ctx context.Context, r drill.Record, wasBad bool) {
	d.alerted = false
	var texts []i18n.Text
	for _, f := range r.Findings {
		texts = append(texts, f.Text)
	}
	if d.alerts.ForPeople && len(texts) > 1 { // Alertmanager would show only one of them, and chat services limit the rate
		texts = []i18n.Text{i18n.Join(texts, " ")}
	}
	for _, text := range texts {
		d.alerts.Send(ctx, notify.Event{Event: "drill", Backup: r.Backup}, text)
	}
	d.w.Progress.Log.With("backup", r.Backup, "findings", len(r.Findings)).Info("drill of backup %s took %s; findings: %d", r.Backup, i18n.Took(r.RTO()), len(r.Findings))
	if wasBad && len(r.Findings) == 0 {
		d.alerts.Send(ctx, notify.Event{Event: "drill-recovery", Backup: r.Backup}, i18n.New("drill.passed", "Drills are passing again."))
	}
}
