package agent

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
)

// AlertState holds the alerts that were sent and are not resolved yet. A cluster's agents share it, so
// that each alert is sent once, whichever agent sees the problem.
type AlertState struct {
	Failing bool                   `json:"failing"` // backups are failing
	Targets map[string]TargetAlert `json:"targets,omitempty"`
	Space   map[string]TargetAlert `json:"space,omitempty"`
	// Diverged is true while the members' data differs.
	Diverged bool `json:"diverged,omitempty"`
	// LeftBehind is true while the cluster has left a history behind.
	LeftBehind bool `json:"leftBehind,omitempty"`
}

// sharedAlerts reads the shared alert state. If ok is false, the agent relies on its own state,
// because a duplicate alert is better than none.
func (a *Agent) sharedAlerts(ctx context.Context) (t AlertState, ok bool) {
	if a.config.ReadAlerts == nil {
		return AlertState{}, false
	}
	t, err := a.config.ReadAlerts(ctx)
	if err != nil {
		a.config.Log.Warn("cannot read the shared alert state, so alerts may be repeated: %v", err)
	}
	return t, err == nil
}

// updateSharedAlerts updates the shared alert state and reports whether that succeeded. Only the lease holder
// updates it, so there are no concurrent writers.
func (a *Agent) updateSharedAlerts(ctx context.Context, change func(*AlertState)) bool {
	t, ok := a.sharedAlerts(ctx)
	if !ok {
		return false
	}
	t.Targets = maps.Clone(t.Targets)
	change(&t)
	if err := a.config.WriteAlerts(ctx, t); err != nil {
		a.config.Log.Warn("cannot write the shared alert state, so other agents may repeat alerts: %v", err)
		return false
	}
	return true
}

const alertStateKey = "/salvor/told"

// alertStateTimeout is short, so that an unresponsive etcd does not delay an alert.
const alertStateTimeout = 5 * time.Second

func readAlertState(cfg cluster.Config) func(context.Context) (AlertState, error) {
	return func(ctx context.Context) (t AlertState, err error) {
		err = anyMember(ctx, cfg, func(ctx context.Context, c *etcd.Client) error {
			text, found, err := c.Read(ctx, alertStateKey)
			if err != nil || !found {
				return err
			}
			return json.Unmarshal([]byte(text), &t)
		})
		return t, err
	}
}

func writeAlertState(cfg cluster.Config) func(context.Context, AlertState) error {
	return func(ctx context.Context, t AlertState) error {
		b, err := json.Marshal(t)
		if err != nil {
			return err
		}
		return anyMember(ctx, cfg, func(ctx context.Context, c *etcd.Client) error { return c.Put(ctx, alertStateKey, string(b)) })
	}
}

// anyMember calls do on one member after another, until a call succeeds.
func anyMember(ctx context.Context, cfg cluster.Config, do func(context.Context, *etcd.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, alertStateTimeout)
	defer cancel()
	failed := []error{i18n.Errorf("no etcd member responded")}
	for _, m := range cfg.Members {
		err := func() error {
			c, err := etcd.DialMember(ctx, m, cfg.Client)
			if err != nil {
				return err
			}
			defer c.Close()
			limit, cancel := context.WithTimeout(ctx, alertStateTimeout/2)
			defer cancel()
			return do(limit, c)
		}()
		if err == nil {
			return nil
		}
		failed = append(failed, err)
	}
	return errors.Join(failed...)
}
