package agent

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// Outcome is a backup's ID, and the targets that should have a copy but do not, each with the reason.
type Outcome struct {
	Backup  string
	Lacking map[string]i18n.Text
}

// TargetAlert is the state of a target that lacks the newest backup.
type TargetAlert struct {
	Since    time.Time `json:"since"`
	Why      string    `json:"why"`
	Notified bool      `json:"notified"`
	Unshared bool      `json:"alone,omitempty"` // the alert could not be recorded in the shared state
}

// updateTargets records which targets lack a backup, and sends one alert and one resolution for each.
// The backup itself has succeeded, so without an alert a missing copy could go unnoticed for weeks.
func (a *Agent) updateTargets(ctx context.Context, m Outcome) {
	next := map[string]TargetAlert{}
	alerts, shared := a.sharedAlerts(ctx)
	before := knownAlerts(a.Status().Targets, alerts.Targets, shared)
	for _, name := range slices.Sorted(maps.Keys(m.Lacking)) {
		t, known := before[name]
		if !known {
			t.Since = a.c.Now().UTC()
		}
		t.Why = m.Lacking[name].String()
		if !t.Notified {
			t.Unshared = !shared
			t.Notified = a.send(ctx, a.targetEvent("target-failure", name, m.Backup, i18n.Textf("backup %s has no copy on target %s: %s", m.Backup, name, m.Lacking[name])))
		}
		next[name] = t
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		t := before[name]
		if _, still := next[name]; still || !t.Notified {
			continue
		}
		since := t.Since.Format(time.RFC3339)
		if !a.send(ctx, a.targetEvent("target-recovery", name, m.Backup, i18n.Textf("target %s is receiving backups again; it had been failing since %s", name, since))) {
			next[name] = t // retry next time
		}
	}
	if shared && len(before)+len(next) > 0 {
		seen := a.share(ctx, func(t *AlertState) { t.Targets = withUnshared(next, false) })
		next = withUnshared(next, !seen)
	}
	a.update(func(s *Status) { s.Targets = next })
}

// knownAlerts returns the alerts that any agent has sent: the shared ones, plus those that this agent
// sent while the shared state was unavailable.
func knownAlerts(own, alerts map[string]TargetAlert, shared bool) map[string]TargetAlert {
	if !shared {
		return own
	}
	all := maps.Clone(alerts)
	if all == nil {
		all = map[string]TargetAlert{}
	}
	for name, t := range own {
		if _, known := all[name]; !known && t.Unshared {
			all[name] = t
		}
	}
	return all
}

// withUnshared returns a copy of the alerts with Unshared set to the given value.
func withUnshared(all map[string]TargetAlert, alone bool) map[string]TargetAlert {
	out := map[string]TargetAlert{}
	for name, t := range all {
		t.Unshared = alone
		out[name] = t
	}
	return out
}

func (a *Agent) targetEvent(kind, target, id string, text i18n.Text) notify.Event {
	e := a.event(kind, text, 0, id)
	e.Target = target
	return e
}

// recheckTargets updates the known target alerts after another agent has taken the newest backup.
func (a *Agent) recheckTargets(ctx context.Context) {
	known := a.Status().Targets
	if len(known) == 0 {
		return
	}
	alone := slices.ContainsFunc(slices.Collect(maps.Values(known)), func(t TargetAlert) bool { return t.Unshared })
	if alerts, shared := a.sharedAlerts(ctx); shared && !alone { // the agent that took the backup sends the alerts
		a.update(func(s *Status) { s.Targets = alerts.Targets })
		a.save()
		return
	}
	m, err := a.c.Work.Lacking(ctx)
	if err != nil {
		a.c.Log.Warn("cannot check which targets lack a copy: %v", err)
		return
	}
	// New failures are reported by the agent that took the backup.
	maps.DeleteFunc(m.Lacking, func(name string, _ i18n.Text) bool { _, is := known[name]; return !is })
	a.updateTargets(ctx, m)
	a.save()
}
