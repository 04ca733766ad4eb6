package agent

import (
	"context"
	"maps"
)

// AlertState holds the alerts that were sent and are not resolved yet. A cluster's agents share it, so
// that each alert is sent once, whichever agent sees the problem.
type Told struct {
	Failing bool               `json:"failing"` // backups are failing
	Targets map[string]Trouble `json:"targets,omitempty"`
}

// sharedAlerts reads the shared alert state. If ok is false, the agent relies on its own state,
// because a duplicate alert is better than none.
func (a *Agent) sharedAlerts(ctx context.Context) (t Told, ok bool) {
	if a.c.ReadTold == nil {
		return Told{}, false
	}
	t, err := a.c.ReadTold(ctx)
	if err != nil {
		a.c.Log("cannot read the shared alert state, so alerts may be repeated: %v", err)
	}
	return t, err == nil
}

// share updates the shared alert state and reports whether that succeeded. Only the lease holder
// updates it, so there are no concurrent writers.
func (a *Agent) share(ctx context.Context, change func(*Told)) bool {
	t, ok := a.sharedAlerts(ctx)
	if !ok {
		return false
	}
	t.Targets = maps.Clone(t.Targets)
	change(&t)
	if err := a.c.WriteTold(ctx, t); err != nil {
		a.c.Log("cannot write the shared alert state, so other agents may repeat alerts: %v", err)
		return false
	}
	return true
}
