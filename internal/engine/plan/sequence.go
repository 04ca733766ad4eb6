package plan

import "github.com/salvor-project/salvor/internal/engine/run/action"

// sequence collects the steps of a task.
type sequence struct {
	steps []Step
	last  []StepID
}

// then adds a step after all that were added last.
func (s *sequence) then(host, subject string, a action.Action) {
	s.together([]Step{step(host, subject, a)})
}

// together adds steps that run side by side.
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
	return Step{ID: StepID(string(a.Kind()) + "@" + subject), Host: host, Action: a}
}

// spare lets the run go on without any of the steps from one on.
func (s *sequence) spare(from int) {
	for i := from; i < len(s.steps); i++ {
		s.steps[i].Spare = true
	}
}
