package verify

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// lastingEffects checks, on each step's host, that the steps with a lasting effect are still in
// effect.
func (v verifier) lastingEffects(ctx context.Context) []casefile.Check {
	var out []casefile.Check
	for _, s := range v.Plan.Steps {
		if s.Action.Traits().Persists {
			out = append(out, v.checkLastingEffect(ctx, s))
		}
	}
	return out
}

func (v verifier) checkLastingEffect(ctx context.Context, s plan.Step) casefile.Check {
	name := string(s.Action.Kind())
	h, err := v.Fleet.Host(s.Host)
	if err != nil {
		return unknown(name, err)
	}
	state, _, err := h.Done(ctx, v.Plan.Config, v.Plan.Case, s.Action)
	switch {
	case err != nil:
		return unknown(name, about(s.Host, err))
	case state != action.Yes:
		return failed(name, "verify.lasts-not", "%s: does not match the plan, or was changed afterwards.", s.Host)
	}
	return passed(name, verdict.Read(s.Host+": effect of "+string(s.ID), err), "verify.lasts", "%s: as planned.", s.Host)
}
