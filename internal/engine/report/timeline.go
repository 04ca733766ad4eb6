package report

import (
	"cmp"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// State is how far a step or a phase has got.
type State string

// The states.
const (
	StatePending State = "pending"
	StateRunning State = "running"
	StateDone    State = "done"
	StateFailed  State = "failed"
	// StateSkipped means that the run continued without the step, or without some steps of the phase.
	StateSkipped State = "skipped"
	// StateInterrupted means that the work began, and that its run stopped before it was complete.
	StateInterrupted State = "interrupted"
)

// Period is an interval of time. It is zero for work that has not begun.
type Period struct{ Start, End time.Time }

// Duration returns the length of the period.
func (p Period) Duration() time.Duration { return p.End.Sub(p.Start) }

func totalDuration(periods []Period) (sum time.Duration) {
	for _, p := range periods {
		sum += p.Duration()
	}
	return sum
}

// include extends the period to cover another.
func (p *Period) include(other Period) {
	if other.Start.IsZero() {
		return
	}
	if p.Start.IsZero() || other.Start.Before(p.Start) {
		p.Start = other.Start
	}
	if other.End.After(p.End) {
		p.End = other.End
	}
}

// Timeline is the progress of a plan, by phase and by host. Its period covers all runs.
type Timeline struct {
	Period
	// Runs are the periods of the first run and of each resumed run.
	Runs   []Period
	Phases []PhaseProgress
	// Hosts are the hosts that have steps, in the order of the plan.
	Hosts []HostSpans
}

// PhaseProgress is the progress of a Phase. Its period covers all attempts at its steps.
type PhaseProgress struct {
	Period
	Title        i18n.Text
	State        State
	Hosts        []string
	Irreversible bool
	Steps        []StepProgress
	// Done is the number of steps that are done.
	Done int
	// runs has the period of its work in each run.
	runs []Period
}

// Duration returns the time that the runs have spent on the phase, without the pauses between them.
func (x PhaseProgress) Duration() time.Duration { return totalDuration(x.runs) }

// StepProgress describes the newest attempt at a step.
type StepProgress struct {
	Period
	ID    plan.StepID
	Host  string
	Title i18n.Text
	State State
	// Error is why the step failed or was skipped.
	Error i18n.Text
}

// HostSpans is the work on one host, in the order in which it began.
type HostSpans struct {
	Host  string
	Spans []Span
}

// Span is a host's consecutive work on one phase within one run. Spans of a host can overlap,
// because independent steps run in parallel.
type Span struct {
	Period
	// Phase and Run are indexes into the Timeline's Phases and Runs.
	Phase, Run int
	State      State
}

// TimelineOf returns the progress that a journal records. A journal cannot tell a killed run from
// one in progress, so now must be the zero time unless the run's process is alive. Work without an
// end is then interrupted. Otherwise it is running, and its period ends at now.
func TimelineOf(p plan.Plan, journal []casefile.Entry, now time.Time) Timeline {
	t, places := pendingTimeline(p)
	runs, live := groupRuns(journal), false
	for n, r := range runs {
		period := periodBetween(r.Began, r.Last)
		if live = n == len(runs)-1 && r.Ended.IsZero() && !now.IsZero(); live {
			period.include(periodBetween(r.Last, now))
		}
		t.Runs = append(t.Runs, period)
		t.include(period)
		for _, a := range withoutRetries(r.Attempts) {
			if at, ok := places[a.Step]; ok {
				span := Span{Phase: at.phase, Run: n, State: a.Result.state(live),
					Period: periodBetween(cmp.Or(a.Started, a.Ended), cmp.Or(a.Ended, period.End))}
				t.record(at, span, i18n.Recorded(a.Error, a.ErrorText))
			}
		}
	}
	for i := range t.Phases {
		t.Phases[i].summarize(live)
	}
	return t
}

// periodBetween returns a period that is never negative, even if the clock was set back.
func periodBetween(start, end time.Time) Period {
	if end.Before(start) {
		end = start
	}
	return Period{start, end}
}

// stepPlace holds the indexes of a step in a Timeline.
type stepPlace struct{ phase, step, host int }

func pendingTimeline(p plan.Plan) (Timeline, map[plan.StepID]stepPlace) {
	var t Timeline
	hosts, places := map[string]int{}, map[plan.StepID]stepPlace{}
	for i, steps := range groupBy(p.Steps, func(s plan.Step) string { return s.Host }) {
		hosts[steps[0].Host], t.Hosts = i, append(t.Hosts, HostSpans{Host: steps[0].Host})
	}
	for i, x := range Phases(p, Options{}) {
		phase := PhaseProgress{Title: x.message, Hosts: x.Hosts, Irreversible: x.Irreversible}
		for n, s := range x.Steps {
			places[s.ID] = stepPlace{i, n, hosts[s.Host]}
			phase.Steps = append(phase.Steps, StepProgress{ID: s.ID, Host: s.Host, Title: StepText(s.Action), State: StatePending})
		}
		t.Phases = append(t.Phases, phase)
	}
	return t, places
}

// withoutRetries merges a run's attempts at the same step. There are several if the connection broke.
func withoutRetries(attempts []Attempt) (out []Attempt) {
	for _, same := range groupBy(attempts, func(a Attempt) plan.StepID { return a.Step }) {
		last := same[len(same)-1]
		last.Started = cmp.Or(same[0].Started, last.Started)
		out = append(out, last)
	}
	return out
}

func (r Result) state(live bool) State {
	switch {
	case r == ResultDone || r == ResultFound:
		return StateDone
	case r == ResultFailed:
		return StateFailed
	case r == ResultSkipped:
		return StateSkipped
	case live:
		return StateRunning
	}
	return StateInterrupted
}

// maxSpanGap is the longest pause within a span. A host that waits longer, for example for its turn
// in a rolling restart, is shown as idle.
const maxSpanGap = 250 * time.Millisecond

// record adds an attempt to its step, phase and host.
func (t *Timeline) record(at stepPlace, span Span, failure i18n.Text) {
	phase, host := &t.Phases[at.phase], &t.Hosts[at.host]
	step := &phase.Steps[at.step]
	step.Period, step.State, step.Error = span.Period, span.State, failure
	phase.include(span.Period)
	phase.runs = append(phase.runs, make([]Period, len(t.Runs)-len(phase.runs))...)
	phase.runs[span.Run].include(span.Period)
	t.Runs[span.Run].include(span.Period)
	t.include(span.Period)
	if n := len(host.Spans); n > 0 {
		last := &host.Spans[n-1]
		if last.Phase == span.Phase && last.Run == span.Run && last.State == span.State && span.Start.Sub(last.End) <= maxSpanGap {
			last.include(span.Period)
			return
		}
	}
	host.Spans = append(host.Spans, span)
}

// summarize derives the phase's state from those of its steps.
func (x *PhaseProgress) summarize(live bool) {
	count := map[State]int{}
	for _, s := range x.Steps {
		count[s.State]++
	}
	x.Done = count[StateDone]
	unfinished := count[StatePending]+count[StateInterrupted] > 0
	switch {
	case count[StatePending] == len(x.Steps):
		x.State = StatePending
	case count[StateRunning] > 0:
		x.State = StateRunning
	case count[StateFailed] > 0:
		x.State = StateFailed
	case unfinished && live:
		x.State = StateRunning
	case unfinished:
		x.State = StateInterrupted
	case count[StateSkipped] > 0:
		x.State = StateSkipped
	default:
		x.State = StateDone
	}
}
