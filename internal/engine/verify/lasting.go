package verify

import (
	"context"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// lasting asks every step whose effect has to last, on its machine.
func (v view) lasting(ctx context.Context) []casefile.Check {
	var out []casefile.Check
	for _, s := range v.Plan.Steps {
		if s.Action.Traits().Lasts {
			out = append(out, v.lasts(ctx, s))
		}
	}
	return out
}

func (v view) lasts(ctx context.Context, s plan.Step) casefile.Check {
	name := string(s.Action.Kind())
	h, err := v.Fleet.Host(s.Host)
	if err != nil {
		return unknown(name, err)
	}
	state, _, err := h.Done(ctx, v.Plan.Config, v.Plan.Case, s.Action)
	switch {
	case err != nil:
		return unknown(name, s.Host+": "+strings.TrimSpace(err.Error()))
	case state != action.Yes:
		return failed(name, "lasts-not", s.Host)
	}
	return passed(name, "lasts", s.Host)
}
