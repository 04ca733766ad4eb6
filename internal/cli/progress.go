package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// progress shows a run on standard error: on a terminal one line that moves
// for each step that runs, elsewhere one plain line for each event.
type progress struct {
	mu    sync.Mutex
	out   io.Writer
	slow  *patient
	live  bool
	width int
	lang  i18n.Language
	// number is that which a step has in the plan.
	number map[plan.StepID]int
	paths  report.Paths
	active []*active
	drawn  int
	quit   chan struct{}
}

// active is one step that runs now.
type active struct {
	step  plan.Step
	began time.Time
	last  *transport.Progress
}

func (a *app) newProgress(p plan.Plan) *progress {
	slow := newPatient(a.err)
	s := &progress{out: slow, slow: slow, lang: i18n.Language(a.lang), number: map[plan.StepID]int{}, paths: report.PathsOf(p), width: 100}
	for i, step := range p.Steps {
		s.number[step.ID] = i + 1
	}
	if f, ok := fileOf(a.err); ok && canDraw(f) {
		s.live = true
		if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 20 {
			s.width = w
		}
		s.quit = make(chan struct{})
		go s.tick()
	}
	return s
}

// tick draws the moving lines anew, so that the time of a step that reports
// nothing is seen to pass.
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

// update takes one event of the run.
func (s *progress) update(u run.Update) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	switch u.Event {
	case casefile.EventStarted:
		s.note(u)
	case casefile.EventDone:
		s.drop(u.Step.ID)
		mark := "done   "
		if u.Found {
			mark = "found  "
		}
		s.line(u.Step, mark, "  "+i18n.Took(u.Elapsed))
	case casefile.EventSkipped:
		s.line(u.Step, "skipped ", worded(s.lang, ": %v", u.Err))
	case casefile.EventFailed:
		s.drop(u.Step.ID)
		if errors.Is(u.Err, context.Canceled) {
			s.line(u.Step, "broken off ", "")
			break
		}
		s.line(u.Step, "FAILED ", worded(s.lang, ": %v", u.Err))
	}
	s.draw()
}

func (s *progress) note(u run.Update) {
	for _, x := range s.active {
		if x.step.ID == u.Step.ID {
			x.last = u.Progress
			return
		}
	}
	s.active = append(s.active, &active{step: u.Step, began: time.Now(), last: u.Progress})
}

func (s *progress) drop(id plan.StepID) {
	for i, x := range s.active {
		if x.step.ID == id {
			s.active = append(s.active[:i], s.active[i+1:]...)
			return
		}
	}
}

// describe is a step with its number in the plan.
func (s *progress) describe(step plan.Step, before, after string) string {
	return fmt.Sprintf("[%2d/%d] %s%-10s %s%s", s.number[step.ID], len(s.number), before, step.Host, s.paths.Short(step.Action.Text().In(s.lang)), after)
}

func (s *progress) line(step plan.Step, before, after string) {
	fmt.Fprintln(s.out, s.describe(step, worded(s.lang, before), after))
}

// erase takes the moving lines away, draw puts them below what was printed.
func (s *progress) erase() {
	if s.live && s.drawn > 0 {
		fmt.Fprintf(s.out, "\r\x1b[%dA\x1b[J", s.drawn) // \r: a typed ^C has moved the cursor
		s.drawn = 0
	}
}

func (s *progress) draw() {
	if !s.live {
		return
	}
	for _, x := range s.active {
		fmt.Fprintln(s.out, cut(s.describe(x.step, "...    ", "  "+left(x)), s.width-1))
		s.drawn++
	}
}

// end leaves nothing moving behind.
func (s *progress) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	s.active = nil
	if s.live {
		close(s.quit)
	}
	s.slow.end()
	s.out = io.Discard
}

// left says how far a step is and, where bytes move, how long it will take.
func left(x *active) string {
	p := x.last
	if p == nil || p.Done == 0 {
		return i18n.Took(time.Since(x.began))
	}
	text := fmt.Sprintf("%d %s", p.Done, p.Unit)
	if p.Unit == "bytes" {
		text = i18n.Size(p.Done)
	}
	if p.Total > p.Done {
		rest := time.Duration(float64(time.Since(x.began)) * float64(p.Total-p.Done) / float64(p.Done))
		return fmt.Sprintf("%s, %d%%, %s left", text, p.Done*100/p.Total, rest.Round(time.Second))
	}
	return text
}

// cut shortens a line so that it does not wrap.
func cut(s string, width int) string {
	r := []rune(strings.ReplaceAll(s, "\n", " "))
	if width > 0 && len(r) > width {
		return string(r[:width])
	}
	return string(r)
}
