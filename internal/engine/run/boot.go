package run

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// boots reports whether the plan waits for the host to boot.
func (sc *schedule) boots(host string) bool {
	return slices.ContainsFunc(sc.plan.Steps, func(s plan.Step) bool { return s.Host == host && s.Action.Traits().Boots })
}

// awaitBoot waits for the host of a step with Traits.Boots, and then locks it. The coordinator has to
// do the waiting, because the host is down.
func (r *Runner) awaitBoot(ctx context.Context, s plan.Step) error {
	h, err := r.Fleet.Host(s.Host)
	if err != nil || !s.Action.Traits().Boots {
		return err
	}
	r.notify(Update{Step: s, Event: casefile.EventStarted})
	for end := time.Now().Add(action.BootTimeout); time.Now().Before(end); {
		var state action.State
		if state, _, err = r.done(ctx, s); state == action.Yes {
			return r.lockOne(ctx, h)
		}
		if err := wait.Sleep(ctx, 500*time.Millisecond); err != nil {
			return err
		}
	}
	// The cause is not wrapped, so that the caller does not retry it as a broken connection.
	cause := cmp.Or(err, i18n.Errorf("it never went down"))
	return i18n.Errorf("the host did not boot within %s: %s", action.BootTimeout, i18n.ErrorText(cause))
}
