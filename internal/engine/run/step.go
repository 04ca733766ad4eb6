package run

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// maxAttempts is how often a step is tried if the connection to its host breaks. Each attempt first
// checks whether the previous one took effect.
const maxAttempts = 4

// runStep runs one step, retries it if the connection breaks, and journals its failure.
func (r *Runner) runStep(ctx context.Context, s plan.Step) (err error) {
	defer logging.Trace(ctx, "step", "step", s.ID, "host", s.Host, "action", s.Action.Kind())(&err)
	begin := time.Now()
	for n := range maxAttempts {
		if n > 0 {
			if err := wait.Sleep(ctx, time.Duration(n)*500*time.Millisecond); err != nil {
				return err
			}
		}
		if err = r.attempt(ctx, s, begin); !errors.Is(err, transport.ErrDisconnected) {
			break
		}
	}
	if err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = i18n.Errorf("interrupted: %w", ctx.Err()) // the step itself did not fail
	}
	if err != nil {
		r.notify(Update{Step: s, Event: casefile.EventFailed, Elapsed: time.Since(begin), Err: err})
		note := casefile.Entry{Plan: r.plan.ID, Event: casefile.EventFailed, Step: s.ID, Host: s.Host}
		note.Error, note.ErrorText = i18n.Record(i18n.ErrorText(err))
		return errors.Join(err, r.journal.write(context.WithoutCancel(ctx), note))
	}
	return nil
}

// attempt performs a step's action and journals it, unless the action has already taken effect.
func (r *Runner) attempt(ctx context.Context, s plan.Step, begin time.Time) error {
	if err := r.awaitBoot(ctx, s); err != nil {
		return err
	}
	state, result, err := r.done(ctx, s)
	if err != nil {
		return err
	}
	switch state {
	case action.Yes:
		return r.finish(ctx, s, result, true, begin)
	case action.Unsure:
		return unsureError(result)
	}
	r.reachPoint(BeforeStarted, s.ID)
	if err := r.journal.write(ctx, casefile.Entry{Plan: r.plan.ID, Event: casefile.EventStarted, Step: s.ID, Host: s.Host}); err != nil {
		return err
	}
	r.reachPoint(AfterStarted, s.ID)
	r.notify(Update{Step: s, Event: casefile.EventStarted})
	result, err = r.do(ctx, s)
	if err != nil {
		return err
	}
	return r.finish(ctx, s, result, false, begin)
}

func unsureError(result json.RawMessage) error {
	var n struct {
		Note     string    `json:"note"`
		NoteText i18n.Text `json:"noteText"`
	}
	if err := json.Unmarshal(result, &n); err != nil || n.Note == "" {
		return ErrUnsure
	}
	return i18n.Errorf("%w: %s", ErrUnsure, i18n.Recorded(n.Note, n.NoteText))
}

// finish journals a step as done. alreadyDone is true if its effect was there without running it.
func (r *Runner) finish(ctx context.Context, s plan.Step, result json.RawMessage, alreadyDone bool, begin time.Time) error {
	r.reachPoint(BeforeDone, s.ID)
	e := casefile.Entry{Plan: r.plan.ID, Event: casefile.EventDone, Step: s.ID, Host: s.Host, Result: result, Found: alreadyDone}
	if err := r.journal.write(context.WithoutCancel(ctx), e); err != nil {
		return err
	}
	r.reachPoint(AfterDone, s.ID)
	r.notify(Update{Step: s, Event: casefile.EventDone, AlreadyDone: alreadyDone, Elapsed: time.Since(begin)})
	return nil
}

// done asks the step's host whether the action has taken effect.
func (r *Runner) done(ctx context.Context, s plan.Step) (action.State, json.RawMessage, error) {
	if _, ok := s.Action.(action.CopyFiles); ok {
		return action.No, nil, nil // the transfer itself compares digests
	}
	h, err := r.Fleet.Host(s.Host)
	if err != nil {
		return action.Unsure, nil, err
	}
	return h.Done(ctx, r.config(), r.plan.Case, s.Action)
}

func (r *Runner) do(ctx context.Context, s plan.Step) (json.RawMessage, error) {
	progress := func(p transport.Progress) { r.notify(Update{Step: s, Event: casefile.EventStarted, Progress: &p}) }
	if c, ok := s.Action.(action.CopyFiles); ok {
		return r.copy(ctx, s.Host, c, progress)
	}
	if a, ok := s.Action.(action.RestartWorkers); ok {
		return r.restartWorkers(ctx, a)
	}
	if a, ok := s.Action.(action.AwaitNodes); ok {
		a.KubeletStarts = r.kubeletStarts()
		s.Action = a
	}
	h, err := r.Fleet.Host(s.Host)
	if err != nil {
		return nil, err
	}
	return r.performOn(ctx, h, r.config(), s.Action, progress)
}

type copied struct {
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// copy streams files from host to host through this process.
func (r *Runner) copy(ctx context.Context, to string, a action.CopyFiles, progress func(transport.Progress)) (json.RawMessage, error) {
	src, err := r.Fleet.Client(ctx, a.FromHost)
	if err != nil {
		return nil, err
	}
	dst, err := r.Fleet.Client(ctx, to)
	if err != nil {
		return nil, err
	}
	sum, n, err := transport.Relay(ctx, src, a.From, dst, a.To, progress)
	if err != nil {
		return nil, err
	}
	return json.Marshal(copied{n, sum})
}
