package report

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Run is one execution of a plan: the first, or a resumed one.
type Run struct {
	By    string    `json:"by,omitempty"`
	Began time.Time `json:"began"`
	// Ended is absent if the journal records no end, which means that the process was killed.
	Ended time.Time `json:"ended,omitzero"`
	// Last is the time of the run's last journal entry.
	Last  time.Time `json:"last"`
	Error string    `json:"error,omitempty"`
	// ErrorText is Error as a translatable message, if the journal has one.
	ErrorText i18n.Text `json:"-"`
	Attempts  []Attempt `json:"attempts"`
}

// Result is how an attempt at a step ended. Its values never change.
type Result string

// The results.
const (
	// ResultDone means that the step succeeded.
	ResultDone Result = "done"
	// ResultFound means that the step's effect was already in place.
	ResultFound Result = "found"
	// ResultFailed means that the step returned an error.
	ResultFailed Result = "failed"
	// ResultSkipped means that the run continued without attempting the step.
	ResultSkipped Result = "skipped"
	// ResultInterrupted means that the journal records no end for the step.
	ResultInterrupted Result = "interrupted"
)

// Text returns the display name of the result.
func (r Result) Text() i18n.Text {
	switch r {
	case ResultDone:
		return i18n.Textf("done")
	case ResultFound:
		return i18n.Textf("already done")
	case ResultFailed:
		return i18n.Textf("FAILED")
	case ResultSkipped:
		return i18n.New("step.skipped", "skipped")
	case ResultInterrupted:
		return i18n.New("step.interrupted", "interrupted")
	}
	return i18n.Verbatim(string(r))
}

// Attempt is one attempt to run a step.
type Attempt struct {
	Step plan.StepID `json:"step"`
	Host string      `json:"host,omitempty"`
	// Started is absent if the step was already done, or failed before it started.
	Started time.Time `json:"started,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
	Result  Result    `json:"result"`
	Error   string    `json:"error,omitempty"`
	// ErrorText is Error as a translatable message, if the journal has one.
	ErrorText i18n.Text `json:"-"`
}

// groupRuns groups a journal into runs and attempts. An attempt that started and has no end stays
// interrupted, even if a later run completed the step.
func groupRuns(journal []casefile.Entry) []Run {
	var out []Run
	for _, e := range journal {
		switch e.Event {
		case casefile.EventAccepted:
			continue
		case casefile.EventBegan:
			out = append(out, Run{By: e.By, Began: e.At, Last: e.At})
			continue
		}
		if len(out) == 0 { // the beginning of the journal is missing
			out = append(out, Run{Began: e.At})
		}
		out[len(out)-1].apply(e)
	}
	return out
}

func (r *Run) apply(e casefile.Entry) {
	r.Last = e.At
	switch e.Event {
	case casefile.EventStarted:
		r.Attempts = append(r.Attempts, Attempt{Step: e.Step, Host: e.Host, Started: e.At, Result: ResultInterrupted})
	case casefile.EventDone, casefile.EventFailed:
		r.endAttempt(e)
	case casefile.EventSkipped:
		r.Attempts = append(r.Attempts, Attempt{Step: e.Step, Host: e.Host, Ended: e.At, Result: ResultSkipped, Error: e.Note, ErrorText: e.NoteText})
	case casefile.EventEnded:
		r.Ended, r.Error, r.ErrorText = e.At, e.Error, e.ErrorText
	}
}

// endAttempt records the end of the newest attempt at a step, or adds an attempt that never started.
func (r *Run) endAttempt(e casefile.Entry) {
	result := ResultDone
	if e.Event == casefile.EventFailed {
		result = ResultFailed
	}
	for i := len(r.Attempts) - 1; i >= 0; i-- {
		a := &r.Attempts[i]
		if a.Step != e.Step {
			continue
		}
		if !a.Ended.IsZero() {
			break // that attempt is an earlier one, and this one never started
		}
		a.Ended, a.Result, a.Error, a.ErrorText = e.At, result, e.Error, e.ErrorText
		return
	}
	if e.Found {
		result = ResultFound
	}
	r.Attempts = append(r.Attempts, Attempt{Step: e.Step, Host: e.Host, Ended: e.At, Result: result, Error: e.Error, ErrorText: e.ErrorText})
}

// doneSteps returns the steps of a plan that the journal records as done.
func doneSteps(p plan.Plan, journal []casefile.Entry) map[plan.StepID]bool {
	out := map[plan.StepID]bool{}
	for _, e := range journal {
		if _, ok := p.Step(e.Step); ok && e.Event == casefile.EventDone {
			out[e.Step] = true
		}
	}
	return out
}

// firstDone returns when the first step of a kind was done, or the zero time if none was.
func firstDone(p plan.Plan, journal []casefile.Entry, kind action.Kind) time.Time {
	for _, e := range journal {
		if s, ok := p.Step(e.Step); ok && e.Event == casefile.EventDone && s.Action.Kind() == kind {
			return e.At
		}
	}
	return time.Time{}
}
