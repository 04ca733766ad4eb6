package agent

import (
	"context"
	"maps"
)

// AlertState holds the alerts that were sent and are not resolved yet. A cluster's agents share it, so
// that each alert is sent once, whichever agent sees the problem.
type AlertState struct {
	Failing bool                   `json:"failing"` // backups are failing
	Targets map[string]TargetAlert `json:"targets,omitempty"`
}

// sharedAlerts reads the shared alert state. If ok is false, the agent relies on its own state,
// because a duplicate alert is better than none.
func (a *Agent) sharedAlerts(ctx context.Context) (t AlertState, ok bool) {
	if a.c.ReadAlerts == nil {
		return AlertState{}, false
	}
	t, err := a.c.ReadAlerts(ctx)
	if err != nil {
		a.c.Log.Warn("cannot read the shared alert state, so alerts may be repeated: %v", err)
	}
	return t, err == nil
}

// share updates the shared alert state and reports whether that succeeded. Only the lease holder
// updates it, so there are no concurrent writers.
func (a *Agent) share(ctx context.Context, change func(*AlertState)) bool {
	t, ok := a.sharedAlerts(ctx)
	if !ok {
		return false
	}
	t.Targets = maps.Clone(t.Targets)
	change(&t)
	if err := a.c.WriteAlerts(ctx, t); err != nil {
		a.c.Log.Warn("cannot write the shared alert state, so other agents may repeat alerts: %v", err)
		return false
	}
	return true
}
