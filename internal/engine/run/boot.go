package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// boots tells whether the plan waits for a machine to start.
func (r *Runner) boots(host string) bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Host == host && s.Action.Traits().Boots })
}

// awaitBoot does the waiting of such a step, which its machine cannot do, and locks that.
func (r *Runner) awaitBoot(ctx context.Context, s plan.Step) error {
	h, err := r.Fleet.Host(s.Host)
	if err != nil || !s.Action.Traits().Boots {
		return err
	}
	r.tell(Update{Step: s, Event: casefile.EventStarted})
	for end := time.Now().Add(action.BootLimit); time.Now().Before(end); {
		var state action.State
		if state, _, err = r.done(ctx, s); state == action.Yes {
			return r.lockOne(ctx, h)
		}
		if err := pause(ctx, 500*time.Millisecond); err != nil {
			return err
		}
	}
	return errors.New(fmt.Sprint("the machine has not started within ", action.BootLimit, ": ", cmp.Or(err, i18n.Errorf("it never went down")))) // not wrapped: no broken connection to try again
}
