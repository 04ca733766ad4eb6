package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// stopAndStart returns a plan that stops n members and then starts them, one after another.
func stopAndStart(n int) (p plan.Plan) {
	var needs []plan.StepID
	for i := range 2 * n {
		s := plan.Step{ID: plan.StepID(fmt.Sprint(i)), Host: fmt.Sprint("cp-", i%n), Action: action.StopMember{Member: "m"}, Needs: needs}
		if i >= n {
			s.Action = action.StartMember{Member: "m"}
		}
		p.Steps, needs = append(p.Steps, s), []plan.StepID{s.ID}
	}
	return p
}

func TestPlainProgress(t *testing.T) {
	for name, c := range map[string]struct {
		events  string // for each step: done, failed, or not reported
		verbose bool
		want    []string
	}{
		"passed":  {"dddd", false, []string{"✓ [1/2] Stop etcd", "✓ [2/2] Start etcd"}},
		"resumed": {"---d", false, []string{"✓ [2/2] Start etcd"}},
		"stopped": {"d---", false, []string{"1 of 2 steps done"}},
		"failed":  {"dddf", false, []string{"✓ [1/2]", `FAILED cp-1: Start m: cp-1: broken\x1b`, "! [2/2]"}},
		"repeat":  {"ddff", false, []string{"✓ [1/2]", "FAILED cp-0: Start m: cp-0: broken", "FAILED cp-1: same as on cp-0\n", "! [2/2]"}},
		"verbose": {"ddf-", true, []string{"[ 1/4] done", "[ 2/4] done", "[ 3/4] FAILED"}},
	} {
		var out strings.Builder
		p := stopAndStart(2)
		s := newProgress(&out, p, report.Options{Verbose: c.verbose})
		for i, e := range c.events {
			if event, ok := map[rune]casefile.Event{'d': casefile.EventDone, 'f': casefile.EventFailed}[e]; ok {
				s.update(run.Update{Step: p.Steps[i], Event: event, Err: errors.New(p.Steps[i].Host + ": broken\x1b")})
			}
		}
		s.end()
		if got := slices.Collect(strings.Lines(out.String())); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s: got %q, want lines with %q", name, got, c.want)
		}
	}
}

func TestLiveProgressStaysSmall(t *testing.T) {
	var out strings.Builder
	p := stopAndStart(20)
	s := newProgress(&out, p, report.Options{})
	s.live, s.width = true, 80
	for _, step := range p.Steps[:20] {
		out.Reset()
		s.update(run.Update{Step: step, Event: casefile.EventStarted, Progress: &transport.Progress{Done: 1 << 20, Total: 2 << 20, Unit: transport.Bytes}})
	}
	if got := out.String(); !strings.HasPrefix(got, "\r\x1b[5A") || strings.Count(got, "\n") != 5 || !strings.Contains(got, "[==========          ] 1.0 MiB, 50%") {
		t.Errorf("got %q, want five lines with bars that replace the previous five", got)
	}
}

func TestAskReadsOneLineAtATime(t *testing.T) {
	var out strings.Builder
	ui := &UI{In: strings.NewReader(" Cp-1 \r\n\nlast\n"), Err: &out}
	for _, want := range []string{"Cp-1", "", "last"} {
		if got, err := ui.Ask(t.Context(), i18n.Verbatim("? ")); got != want || err != nil {
			t.Errorf("got %q (%v), want %q", got, err, want)
		}
	}
	if _, err := ui.Ask(t.Context(), i18n.Verbatim("? ")); !errors.Is(err, ErrDeclined) || out.String() != "? ? ? ? " {
		t.Errorf("at the end of the input: got %v after %q, want ErrDeclined after four questions", err, out.String())
	}
}

func TestPhasesFinishInTheirOrder(t *testing.T) {
	var out strings.Builder
	p := plan.Plan{Steps: []plan.Step{{ID: "0", Action: action.StopMember{}}, {ID: "1", Action: action.StartMember{}}}}
	s := newProgress(&out, p, report.Options{})
	for _, step := range slices.Backward(p.Steps) {
		s.update(run.Update{Step: step, Event: casefile.EventDone})
	}
	if got := slices.Collect(strings.Lines(out.String())); !slices.EqualFunc(got, []string{"✓ [1/2]", "✓ [2/2]"}, strings.Contains) {
		t.Errorf("got %q, want phase 1 before phase 2", got)
	}
}

func TestTheReturnOfTheAPIIsAnnouncedOnce(t *testing.T) {
	p := plan.Plan{Steps: []plan.Step{{ID: "1", Host: "cp-2", Action: action.AwaitAPI{}}, {ID: "2", Host: "cp-1", Action: action.AwaitAPI{}}}}
	for builtBy, want := range map[plan.StepID]int{"": 0, "build": 1} {
		var out strings.Builder
		p.Expect.BuiltBy = builtBy
		s := newProgress(&out, p, report.Options{})
		for _, step := range p.Steps {
			s.update(run.Update{Step: step, Event: casefile.EventDone})
		}
		if got := out.String(); strings.Count(got, "API is back") != want || strings.Contains(got, "back on cp-1") {
			t.Errorf("built by %q: got %q, want %d announcements, for cp-2", builtBy, got, want)
		}
	}
}
