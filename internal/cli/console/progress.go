package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// progress displays a running plan on standard error. It prints a line for each finished phase, or
// with --verbose for each step. On a terminal, it also shows what is running, updated in place.
type progress struct {
	mu     sync.Mutex
	out    io.Writer
	live   bool // running steps are redrawn in place
	width  int
	style  report.Options
	phases phaseTracker
	// stepNumbers maps each step to its position in the plan, starting at 1.
	stepNumbers map[plan.StepID]int
	paths       report.Paths
	active      []*activeStep
	drawnLines  int // the number of lines that the running steps occupy
	quit        chan struct{}
	// apiIsDown is true from the start of a rebuild until an API server is ready.
	apiIsDown bool
}

type activeStep struct {
	step         plan.Step
	began        time.Time
	lastProgress *transport.Progress
}

// ShowProgress displays the steps of a plan. From here on a closed terminal does not stop it.
func (ui *UI) ShowProgress(p plan.Plan) (update func(run.Update), done func()) {
	ui.SurviveHangup()
	async := newAsyncWriter(ui.Err)
	s := newProgress(async, p, ui.Style())
	if f, ok := fileOf(ui.Err); ok && ui.redraws() {
		s.live = true
		if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 20 {
			s.width = w
		}
		s.quit = make(chan struct{})
		go s.tick()
	}
	return s.update, func() {
		s.end()
		async.close()
	}
}

func newProgress(out io.Writer, p plan.Plan, style report.Options) *progress {
	s := &progress{out: out, style: style, phases: newPhaseTracker(p, style), stepNumbers: map[plan.StepID]int{}, paths: report.PathsOf(p), width: 100,
		apiIsDown: p.Expect.BuiltBy != ""}
	for i, step := range p.Steps {
		s.stepNumbers[step.ID] = i + 1
	}
	return s
}

// redraws reports whether progress is updated in place. That would overwrite the lines of a log.
func (ui *UI) redraws() bool { return SupportsANSI(ui.Err) && ui.LogOptions == logging.Options{} }

// tick redraws the running steps periodically, so that the elapsed time advances even if a step
// reports no progress.
func (s *progress) tick() {
	t := time.NewTicker(500 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-s.quit:
			return
		case <-t.C:
			s.mu.Lock()
			s.erase()
			s.draw()
			s.mu.Unlock()
		}
	}
}

func (s *progress) update(u run.Update) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	phase := s.phases.record(u)
	if u.Event == casefile.EventStarted {
		s.markRunning(u)
		if p := u.Progress; p != nil && p.Obstacle != nil {
			fmt.Fprintf(s.out, "  … %s: %s\n", cluster.PrintableLine(u.Step.Host), cluster.PrintableLine(p.Obstacle.In(s.style.Lang)))
		}
	} else {
		s.markFinished(u.Step.ID)
		s.printStep(u, phase)
	}
	s.printPhases(false)
	if s.apiIsDown && u.Event == casefile.EventDone && u.Step.Action.Kind() == action.KindAwaitAPI {
		s.apiIsDown = false
		fmt.Fprintln(s.out, "  →", sprintfIn(s.style.Lang, "The API is back on %s. Any load balancer and the controllers follow, and then the verification.", cluster.PrintableLine(u.Step.Host)))
	}
	s.draw()
}

// markRunning adds a step to the running ones, or updates its progress.
func (s *progress) markRunning(u run.Update) {
	for _, x := range s.active {
		if x.step.ID == u.Step.ID {
			x.lastProgress = u.Progress
			return
		}
	}
	s.active = append(s.active, &activeStep{step: u.Step, began: time.Now(), lastProgress: u.Progress})
}

func (s *progress) markFinished(id plan.StepID) {
	s.active = slices.DeleteFunc(s.active, func(x *activeStep) bool { return x.step.ID == id })
}

// printStep prints a step that is over. Without --verbose, it prints only a phase's first problems.
func (s *progress) printStep(u run.Update, phase *phaseProgress) {
	status, suffix := i18n.Textf("done"), "  "+i18n.Took(u.Elapsed)
	switch {
	case u.AlreadyDone:
		status = i18n.Textf("found")
	case u.Event == casefile.EventSkipped:
		status, suffix = i18n.Textf("skipped"), sprintfIn(s.style.Lang, ": %v", u.Err)
	case errors.Is(u.Err, context.Canceled):
		status, suffix = i18n.Textf("interrupted"), ""
	case u.Event == casefile.EventFailed:
		status, suffix = i18n.Textf("FAILED"), sprintfIn(s.style.Lang, ": %v", u.Err)
	}
	word, host, text := status.In(s.style.Lang), cluster.PrintableLine(u.Step.Host), cluster.Printable(s.stepText(u.Step)+suffix)
	switch {
	case s.style.Verbose:
		fmt.Fprintf(s.out, "[%2d/%d] %s %-10s %s\n", s.stepNumbers[u.Step.ID], len(s.stepNumbers), report.Pad(word, 6), host, text)
	case u.Event != casefile.EventDone && phase.problems <= maxProblemsPerPhase:
		fmt.Fprintf(s.out, "  ✗ %s %s: %s\n", word, host, phase.shortenRepeat(host, text, s.style.Lang))
	}
}

func (s *progress) stepText(step plan.Step) string {
	return s.paths.Short(report.StepText(step.Action).In(s.style.Lang))
}

// erase removes the lines of the running steps. draw prints them again, below any new output.
func (s *progress) erase() {
	if s.live && s.drawnLines > 0 {
		fmt.Fprintf(s.out, "\r\x1b[%dA\x1b[J", s.drawnLines) // \r, because an echoed ^C moves the cursor
		s.drawnLines = 0
	}
}

// maxLiveSteps is how many running steps are shown.
const maxLiveSteps = 4

// draw shows the steps that have run longest, below the phase of the first.
func (s *progress) draw() {
	if !s.live || len(s.active) == 0 {
		return
	}
	phase := s.phases.of[s.active[0].step.ID]
	lines := []string{s.describePhase(phase, "…", fmt.Sprintf("%d/%d", phase.settled, len(phase.Steps)))}
	for _, x := range s.active[:min(len(s.active), maxLiveSteps)] {
		state := stepProgress(x).In(s.style.Lang)
		if p := x.lastProgress; p != nil && p.Total > 0 {
			state = bar(p.Done, p.Total) + " " + state
		}
		lines = append(lines, fmt.Sprintf("      %s  %s  %s", x.step.Host, report.Pad(state, 6), s.stepText(x.step)))
	}
	for _, line := range lines {
		fmt.Fprintln(s.out, report.Truncate(cluster.PrintableLine(line), s.width-1))
	}
	s.drawnLines = len(lines)
}

// bar draws the share of total that is done.
func bar(done, total int64) string {
	const width = 20
	filled := min(width, max(0, done*width/max(1, total)))
	return "[" + report.Pad(strings.Repeat("=", int(filled)), width) + "]"
}

// end erases the running steps and prints the unfinished phases.
func (s *progress) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	s.printPhases(true)
	s.active = nil
	if s.live {
		close(s.quit)
	}
	s.out = io.Discard
}

// stepProgress returns how far a step is. If its total is known, it includes the time remaining.
func stepProgress(x *activeStep) i18n.Text {
	p := x.lastProgress
	if p == nil || p.Done == 0 {
		return i18n.Verbatim(i18n.Took(time.Since(x.began)))
	}
	text := i18n.Textf("%d %s", p.Done, p.Unit)
	switch p.Unit {
	case transport.Bytes:
		text = i18n.Verbatim(i18n.Size(p.Done))
	case transport.Entries:
		text = i18n.Textf("%d {entry|entries}", p.Done)
	}
	if p.Total > p.Done {
		rest := time.Duration(float64(time.Since(x.began)) * float64(p.Total-p.Done) / float64(p.Done))
		return i18n.Textf("%s, %d%%, %s left", text, p.Done*100/p.Total, rest.Round(time.Second))
	}
	return text
}

// BytesProgress returns a callback that shows the bytes done and the time remaining on one line
// of standard error. It returns nil if that is not a terminal, or if the output is JSON.
func (ui *UI) BytesProgress(what i18n.Text) func(done, total int64) {
	if ui.IsJSON() || !ui.redraws() {
		return nil
	}
	began, shown := time.Now(), time.Time{}
	return func(done, total int64) {
		now := time.Now()
		if done < total && now.Sub(shown) < 200*time.Millisecond {
			return
		}
		shown = now
		line := ui.Sprintf("%s: %s of %s", what, i18n.Size(done), i18n.Size(total))
		if done > 0 && done < total {
			d := time.Duration(float64(now.Sub(began)) * float64(total-done) / float64(done))
			line = ui.Sprintf("%s, %s left", line, d.Round(time.Second))
		}
		fmt.Fprint(ui.Err, "\r\x1b[K"+bar(done, total)+" "+line)
		if done >= total {
			fmt.Fprint(ui.Err, "\r\x1b[K")
		}
	}
}
