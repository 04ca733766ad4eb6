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

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// progress displays a running plan on standard error. It prints a line for each finished step.
// On a terminal, it also shows a line for each running step, which it updates in place.
type progress struct {
	mu    sync.Mutex
	out   io.Writer
	async *asyncWriter
	live  bool // running steps are redrawn in place
	width int
	lang  i18n.Language
	// stepNumbers maps each step to its position in the plan, starting at 1.
	stepNumbers map[plan.StepID]int
	paths       report.Paths
	active      []*activeStep
	drawnLines  int // the number of lines that the running steps occupy
	quit        chan struct{}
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
	s := &progress{out: async, async: async, lang: ui.Language(), stepNumbers: map[plan.StepID]int{}, paths: report.PathsOf(p), width: 100}
	for i, step := range p.Steps {
		s.stepNumbers[step.ID] = i + 1
	}
	if f, ok := fileOf(ui.Err); ok && ui.redraws() {
		s.live = true
		if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 20 {
			s.width = w
		}
		s.quit = make(chan struct{})
		go s.tick()
	}
	return s.update, s.end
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
	switch u.Event {
	case casefile.EventStarted:
		s.markRunning(u)
	case casefile.EventDone:
		s.markFinished(u.Step.ID)
		status := i18n.Textf("done")
		if u.AlreadyDone {
			status = i18n.Textf("found")
		}
		s.printFinished(u.Step, status, "  "+i18n.Took(u.Elapsed))
	case casefile.EventSkipped:
		s.printFinished(u.Step, i18n.Textf("skipped"), sprintfIn(s.lang, ": %v", u.Err))
	case casefile.EventFailed:
		s.markFinished(u.Step.ID)
		if errors.Is(u.Err, context.Canceled) {
			s.printFinished(u.Step, i18n.Textf("interrupted"), "")
			break
		}
		s.printFinished(u.Step, i18n.Textf("FAILED"), sprintfIn(s.lang, ": %v", u.Err))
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

// describe returns the line for a step: its number, status, host and action, followed by suffix.
func (s *progress) describe(step plan.Step, status, suffix string) string {
	return fmt.Sprintf("[%2d/%d] %s %-10s %s%s", s.stepNumbers[step.ID], len(s.stepNumbers), report.Pad(status, 6), step.Host, s.paths.Short(step.Action.Text().In(s.lang)), suffix)
}

func (s *progress) printFinished(step plan.Step, status i18n.Text, suffix string) {
	fmt.Fprintln(s.out, s.describe(step, status.In(s.lang), suffix))
}

// erase removes the lines of the running steps. draw prints them again, below any new output.
func (s *progress) erase() {
	if s.live && s.drawnLines > 0 {
		fmt.Fprintf(s.out, "\r\x1b[%dA\x1b[J", s.drawnLines) // \r, because an echoed ^C moves the cursor
		s.drawnLines = 0
	}
}

func (s *progress) draw() {
	if !s.live {
		return
	}
	for _, x := range s.active {
		line := s.describe(x.step, "...", "  "+stepProgress(x).In(s.lang))
		fmt.Fprintln(s.out, report.Truncate(strings.ReplaceAll(line, "\n", " "), s.width-1))
		s.drawnLines++
	}
}

// end erases the running steps and flushes the output.
func (s *progress) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	s.active = nil
	if s.live {
		close(s.quit)
	}
	s.async.close()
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
		text = i18n.Textf("%d entries", p.Done)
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
		fmt.Fprint(ui.Err, "\r\x1b[K"+line)
		if done >= total {
			fmt.Fprint(ui.Err, "\r\x1b[K")
		}
	}
}
