package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// CheckStarts refuses a plan with a step that can start a member whose settings would harm the data.
// settings returns those from before the plan. It is called only for the members that a step can start.
func (p Plan) CheckStarts(settings func(cluster.Member) cluster.NextStart) error {
	for _, m := range p.Config.Members {
		steps := slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return s.Host != m.Host })
		if !slices.ContainsFunc(steps, func(s Step) bool { return action.CanStart(s.Action, m, false) }) {
			continue
		}
		if err := p.checkStartsOf(m, settings(m), steps); err != nil {
			return i18n.Errorf("%w: %w", ErrRefused, err)
		}
	}
	return nil
}

// checkStartsOf follows a member's settings through the steps on its host.
func (p Plan) checkStartsOf(m cluster.Member, next cluster.NextStart, steps []Step) error {
	disabled := false
	for _, s := range steps {
		if a, ok := s.Action.(action.EditFiles); ok && !a.Trouble.UnsafeStart.IsZero() {
			return nil // such edits remove the harm, which the host checks before this and every later step
		}
		if a, ok := s.Action.(action.CorrectStartup); ok && a.Member == m.Name {
			next.Forced = nil
		}
		if action.CanStart(s.Action, m, disabled) {
			next = action.SettingsFor(s.Action, next)
			if err := p.Config.CheckStart(m.Name, next); err != nil {
				return err
			}
		}
		traits := s.Action.Traits()
		disabled = traits.Stops.Member == m.Name || disabled && traits.Enables.Member != m.Name
	}
	return nil
}

// observedStarts returns the members' settings in the facts, for CheckStarts.
func observedStarts(f cluster.Facts) func(cluster.Member) cluster.NextStart {
	return func(m cluster.Member) cluster.NextStart {
		seen, _ := f.Member(m.Name)
		return seen.Start.Value
	}
}
