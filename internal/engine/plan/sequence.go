package plan

import "github.com/salvor-project/salvor/internal/engine/action"

// sequence collects the steps of a task.
type sequence struct {
	steps []Step
	last  []StepID // the most recently added group, on which the next steps depend
}

// then adds a step that depends on the most recently added group of steps.
func (s *sequence) then(host, subject string, a action.Action) {
	s.together([]Step{step(host, subject, a)})
}

// together adds a group of steps that run in parallel, after the previous group.
func (s *sequence) together(group []Step) {
	if len(group) == 0 {
		return
	}
	needs := s.last
	s.last = nil
	for _, x := range group {
		x.Needs = needs
		s.steps, s.last = append(s.steps, x), append(s.last, x.ID)
	}
}

func step(host, subject string, a action.Action) Step {
	return Step{ID: stepID(a.Kind(), subject), Host: host, Action: a}
}

func (s *sequence) markOptional(from int) {
	for i := from; i < len(s.steps); i++ {
		s.steps[i].Optional = true
	}
}
