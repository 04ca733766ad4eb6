package plan

import "github.com/salvor-project/salvor/internal/engine/run/action"

// sequence collects the steps of a task.
type sequence struct {
	steps []Step
	last  []StepID
}

// then adds a step that depends on the most recently added group of steps.
func (s *sequence) then(host, subject string, a action.Action) {
	s.together([]Step{step(host, subject, a)})
}

// together adds a group of steps that run in parallel, after the previous group.
func (s *sequence) together(all []Step) {
	needs := s.last
	for i, x := range all {
		if i == 0 {
			s.last = nil
		}
		x.Needs = needs
		s.steps, s.last = append(s.steps, x), append(s.last, x.ID)
	}
}

func step(host, subject string, a action.Action) Step {
	return Step{ID: stepID(a.Kind(), subject), Host: host, Action: a}
}

// markOptional marks the steps from index from onward as optional.
func (s *sequence) markOptional(from int) {
	for i := from; i < len(s.steps); i++ {
		s.steps[i].Optional = true
	}
}
