package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// ancestors maps each step to all the steps that it depends on, directly or indirectly.
// Steps may share a set, so it must not be modified.
type ancestors map[StepID]map[StepID]bool

// Check returns an error if the plan is unsafe: for example, if a step depends on a later step, a
// directory is moved before its replacement is built, or a live cluster gets two changes at once.
func (p Plan) Check() error {
	before := ancestors{}
	for i, s := range p.Steps {
		if _, twice := before[s.ID]; twice {
			return i18n.Errorf("check plan: duplicate step ID %s", s.ID)
		}
		if _, ok := p.Config.Host(s.Host); !ok {
			return i18n.Errorf("check plan: step %s runs on host %q, which is not in salvor.yaml", s.ID, s.Host)
		}
		if i > 0 && slices.Equal(s.Needs, p.Steps[i-1].Needs) { // a batch of nodes shares one set
			before[s.ID] = before[p.Steps[i-1].ID]
			continue
		}
		all := map[StepID]bool{}
		for _, n := range slices.Backward(s.Needs) { // later steps tend to include the earlier ones
			indirect, ok := before[n]
			if !ok {
				return i18n.Errorf("check plan: step %s depends on %s, which is not an earlier step", s.ID, n)
			}
			if !all[n] {
				all[n] = true
				maps.Copy(all, indirect)
			}
		}
		before[s.ID] = all
	}
	return cmp.Or(p.checkAside(before), p.checkSerial(before), p.checkStopped(before), p.checkDisabled(before), p.checkEnabled(before), p.checkEmbedded(before), p.checkNames())
}

// checkAside requires all new data dirs to be built before any existing one is moved aside.
func (p Plan) checkAside(before ancestors) error {
	for _, s := range p.Steps {
		if _, ok := s.Action.(action.SetAside); !ok || p.Undoes != "" {
			continue
		}
		for _, b := range p.Steps {
			if _, ok := b.Action.(action.BuildMember); ok && !before[s.ID][b.ID] {
				return i18n.Errorf("check plan: %s would move data before %s has finished", s.ID, b.ID)
			}
		}
	}
	return nil
}

// checkSerial requires changes to a live cluster to run one at a time.
func (p Plan) checkSerial(before ancestors) error {
	var last *Step
	for i, s := range p.Steps {
		if !s.Action.Traits().ChangesCluster {
			continue
		}
		if last != nil && !before[s.ID][last.ID] {
			return i18n.Errorf("check plan: %s and %s would change a live cluster at the same time", last.ID, s.ID)
		}
		last = &p.Steps[i]
	}
	return nil
}

// checkNames requires that no two steps move a directory to the same path, and that the plan
// declares the data loss of its source.
func (p Plan) checkNames() error {
	to := map[string]StepID{}
	for _, s := range p.Steps {
		a, ok := s.Action.(action.SetAside)
		if !ok {
			continue
		}
		key := s.Host + ":" + a.To
		if other, twice := to[key]; twice {
			return i18n.Errorf("check plan: %s and %s both move a directory to %s", other, s.ID, a.To)
		}
		to[key] = s.ID
	}
	if p.Source.Kind == selection.FromSnapshot && p.Loss.None() && !p.Source.Loss.None() {
		return i18n.Errorf("check plan: the plan does not declare the data loss of its source %s", p.Source.ID)
	}
	return nil
}
