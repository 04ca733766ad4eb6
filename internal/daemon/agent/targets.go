package agent

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// Outcome is a backup's ID, and the targets that should have a copy but do not, each with the reason.
type Outcome struct {
	Backup  string
	Lacking map[string]i18n.Text
	// Manifest is that of the backup. Work.Lacking does not set it.
	Manifest catalog.Manifest
	// Short describes the targets that were short of space. It is also set if the backup failed.
	Short map[string]i18n.Text
}

// TargetAlert is the state of a target that lacks the newest backup, or space. In the second case,
// Since is the time of the last shortage.
type TargetAlert struct {
	Since    time.Time `json:"since"`
	Why      string    `json:"why"`
	Notified bool      `json:"notified"`
	Sent     time.Time `json:"sent,omitzero"`   // only for a lack of space
	Unshared bool      `json:"alone,omitempty"` // the alert could not be recorded in the shared state
}

// updateTargets records which targets lack a backup, and sends one alert and one resolution for each.
// The backup itself has succeeded, so without an alert a missing copy could go unnoticed for weeks.
func (a *Agent) updateTargets(ctx context.Context, outcome Outcome) {
	next := map[string]TargetAlert{}
	alerts, shared := a.sharedAlerts(ctx)
	before := knownAlerts(a.Status().Targets, alerts.Targets, shared)
	for _, name := range slices.Sorted(maps.Keys(outcome.Lacking)) {
		t, known := before[name]
		if !known {
			t.Since = a.config.Now().UTC()
		}
		t.Why = outcome.Lacking[name].String()
		if !t.Notified {
			t.Unshared = !shared
			t.Notified = a.send(ctx, a.targetEvent("target-failure", name, outcome.Backup, i18n.Textf("backup %s has no copy on target %s: %s", outcome.Backup, name, outcome.Lacking[name])))
		}
		next[name] = t
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		t := before[name]
		if _, still := next[name]; still || !t.Notified {
			continue
		}
		since := t.Since.Format(time.RFC3339)
		if !a.send(ctx, a.targetEvent("target-recovery", name, outcome.Backup, i18n.Textf("target %s is receiving backups again; it had been failing since %s", name, since))) {
			next[name] = t // retry next time
		}
	}
	if shared && len(before)+len(next) > 0 {
		recorded := a.updateSharedAlerts(ctx, func(t *AlertState) { t.Targets = withUnshared(next, false) })
		next = withUnshared(next, !recorded)
	}
	a.update(func(s *Status) { s.Targets = next })
}

// knownAlerts returns the alerts that any agent has sent: the shared ones, plus those that this agent
// sent while the shared state was unavailable.
func knownAlerts(own, shared map[string]TargetAlert, sharedOK bool) map[string]TargetAlert {
	if !sharedOK {
		return own
	}
	all := map[string]TargetAlert{}
	maps.Copy(all, shared)
	for name, t := range own {
		if _, known := all[name]; !known && t.Unshared {
			all[name] = t
		}
	}
	return all
}

func withUnshared(all map[string]TargetAlert, unshared bool) map[string]TargetAlert {
	out := map[string]TargetAlert{}
	for name, t := range all {
		t.Unshared = unshared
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
	hasUnshared := slices.ContainsFunc(slices.Collect(maps.Values(known)), func(t TargetAlert) bool { return t.Unshared })
	if alerts, shared := a.sharedAlerts(ctx); shared && !hasUnshared { // the agent that took the backup sends the alerts
		a.update(func(s *Status) { s.Targets = alerts.Targets })
		a.save()
		return
	}
	outcome, err := a.config.Work.Lacking(ctx)
	if err != nil {
		a.config.Log.Warn("cannot check which targets lack a copy: %v", err)
		return
	}
	// New failures are reported by the agent that took the backup.
	maps.DeleteFunc(outcome.Lacking, func(name string, _ i18n.Text) bool { _, is := known[name]; return !is })
	a.updateTargets(ctx, outcome)
	a.save()
}
