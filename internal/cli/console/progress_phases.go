package console

import (
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
)

// maxProblemsPerPhase is how many failed or skipped steps of a phase get a line without --verbose.
const maxProblemsPerPhase = 5

// phaseProgress is the state of one phase of a running plan.
type phaseProgress struct {
	report.Phase
	number int
	// began is zero until this run reports one of its steps, and last is when it reported the latest.
	began, last time.Time
	// settled counts the steps that are over, including those of an earlier run. done and problems
	// count those that succeeded, and that failed or were skipped, in this run.
	settled, done, problems int
	printed                 bool
	// firstHost maps each problem that was printed to the first host that had it.
	firstHost map[string]string
}

// shortenRepeat returns the text of a host's problem, or a reference to an earlier host with the same one.
func (x *phaseProgress) shortenRepeat(host, text string, lang i18n.Language) string {
	problem := strings.Replace(text, host+": ", "", 1) // a remote error starts with its host
	if first, seen := x.firstHost[problem]; seen && first != host {
		return i18n.Textf("same as on %s", first).In(lang)
	}
	x.firstHost[problem] = host
	return text
}

// phaseTracker follows the phases of a plan through the updates of its steps.
type phaseTracker struct {
	all     []*phaseProgress
	of      map[plan.StepID]*phaseProgress
	pending map[plan.StepID]plan.Step
}

func newPhaseTracker(p plan.Plan, o report.Options) phaseTracker {
	t := phaseTracker{of: map[plan.StepID]*phaseProgress{}, pending: map[plan.StepID]plan.Step{}}
	for i, phase := range report.Phases(p, o) {
		x := &phaseProgress{Phase: phase, number: i + 1, firstHost: map[string]string{}}
		t.all = append(t.all, x)
		for _, step := range phase.Steps {
			t.of[step.ID], t.pending[step.ID] = x, step
		}
	}
	return t
}

// record applies an update, and returns the phase of its step.
func (t phaseTracker) record(u run.Update) *phaseProgress {
	x := t.of[u.Step.ID]
	if x.last = time.Now(); x.began.IsZero() {
		x.began = x.last // as in the journal, from which the report takes its durations
	}
	if u.Event != casefile.EventSkipped {
		t.settleNeeds(u.Step)
	}
	switch u.Event {
	case casefile.EventDone:
		x.done++
		t.settle(u.Step.ID)
	case casefile.EventFailed, casefile.EventSkipped:
		x.problems++
		t.settle(u.Step.ID)
	}
	return x
}

// settleNeeds settles the steps that a running step has waited for. A resumed run does not report
// the steps that an earlier one finished.
func (t phaseTracker) settleNeeds(step plan.Step) {
	for _, id := range step.Needs {
		if earlier, ok := t.pending[id]; ok {
			t.settle(id)
			t.settleNeeds(earlier)
		}
	}
}

func (t phaseTracker) settle(id plan.StepID) {
	if _, ok := t.pending[id]; ok {
		delete(t.pending, id)
		t.of[id].settled++
	}
}

// printPhases prints a line for each finished phase, in the order of the plan: one that overtakes an earlier
// phase waits for it. If the run has ended, it also prints the phases that it left unfinished.
func (s *progress) printPhases(ended bool) {
	for _, x := range s.phases.all {
		finished := x.settled == len(x.Steps)
		if !finished && !ended {
			return
		}
		if x.printed || x.began.IsZero() || s.style.Verbose {
			continue
		}
		x.printed = true
		sign, result := "✓", i18n.Took(x.last.Sub(x.began))
		if !finished || x.problems > 0 {
			sign, result = "!", i18n.New("brief.steps-done", "%d of %d {step|steps} done in this run", x.done, len(x.Steps)).In(s.style.Lang)
		}
		fmt.Fprintln(s.out, s.describePhase(x, sign, result))
	}
}

func (s *progress) describePhase(x *phaseProgress, sign, suffix string) string {
	const titleWidth = 46
	return fmt.Sprintf("  %s [%d/%d] %s  %s", sign, x.number, len(s.phases.all), report.Pad(x.Title, titleWidth), suffix)
}
