package casefile

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Record summarizes a case that has a plan, as a host does for its mirror. A case that never ran
// counts as having begun when its plan was made.
func (c Case) Record() cluster.CaseRecord {
	r := cluster.CaseRecord{Name: c.Name, Entries: int64(len(c.Journal)), Finished: Ended(c.Journal), Repair: c.Plan.Task != "", Undoes: c.Plan.Undoes}
	if c.Facts != nil {
		r.Began = cluster.BeganAt(c.Facts.At, c.Facts.Cases().LastBegan())
	} else {
		r.Began, _ = time.Parse(nameTime, c.Name[:min(len(c.Name), len(nameTime))]) // zero for a renamed directory
	}
	for _, e := range c.Journal {
		if e.Event == EventBegan {
			r.Began = cluster.BeganAt(e.At, e.After)
		}
	}
	return r
}

// StoppedAt returns the step at which a run has ended: the first that was started and is not done, or else the next one.
func StoppedAt(p plan.Plan, entries []Entry) (id plan.StepID) {
	last := map[plan.StepID]Event{}
	for _, e := range entries {
		last[e.Step] = e.Event
	}
	for _, s := range p.Steps {
		switch event := last[s.ID]; {
		case event == EventStarted, event == EventFailed:
			return s.ID
		case event == "" && id == "":
			id = s.ID
		}
	}
	if id == "" && len(p.Steps) > 0 {
		return p.Steps[len(p.Steps)-1].ID
	}
	return id
}

// ChangedHosts reports whether a run has begun a step that may have changed a host.
func ChangedHosts(p plan.Plan, entries []Entry) bool {
	return slices.ContainsFunc(entries, func(e Entry) bool {
		s, ok := p.Step(e.Step)
		return ok && s.Action.Risk() != action.RiskNone && !e.Found && e.Event != EventSkipped // Found: the effect was already there
	})
}
