package transport

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/creachadair/jrpc2"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Call runs a method on the host and decodes its result into result, unless
// that is nil. Progress, unless nil, is called from this goroutine with the
// latest report; reports that come while it runs are skipped, except the last.
//
// When ctx ends, the method is cancelled and Call waits up to CancelGrace for
// it to stop: a nil error then means that it was done nevertheless, an error
// that wraps ctx's says that it stopped, or that it may still run.
//
// An error of the method is a *RemoteError. ErrDisconnected means that nobody
// knows whether the method did its work.
func (c *Client) Call(ctx context.Context, method string, params, result any, progress func(Progress)) error {
	if err := ctx.Err(); err != nil {
		return i18n.Errorf("%s: %s: not begun: %w", c.host, method, err)
	}
	raw, err := json.Marshal(params)
	if err != nil {
		return i18n.Errorf("%s: %s: encode the parameters: %w", c.host, method, err)
	}
	call, box := c.register()
	defer c.forget(call)
	answers := make(chan answer, 1)
	go func() {
		rsp, err := c.rpc.Call(context.WithoutCancel(ctx), method, envelope{Call: call, Params: raw})
		answers <- answer{rsp, err}
	}()
	if progress == nil {
		progress = func(Progress) {}
	}
	a, err := c.await(ctx, call, box, answers, progress)
	if err != nil {
		return i18n.Errorf("%s: %s: %w", c.host, method, err)
	}
	return c.outcome(ctx, method, a, result)
}

// await passes progress on until the answer is there, or until a cancelled
// call's grace has passed.
func (c *Client) await(ctx context.Context, call int64, box chan Progress, answers chan answer, progress func(Progress)) (answer, error) {
	cancelled := ctx.Done()
	var grace <-chan time.Time
	for {
		select {
		case p := <-box:
			progress(p)
		case a := <-answers:
			select {
			case p := <-box:
				progress(p)
			default:
			}
			return a, nil
		case <-cancelled:
			cancelled = nil
			limit := orDefault(c.opts.CancelGrace, 5*time.Second)
			grace = time.After(limit)
			// In a goroutine: writing may block on a host that hangs.
			go func() {
				// Not the call's own context: that has just ended.
				_ = c.rpc.Notify(context.Background(), methodCancel, envelope{Call: call})
			}()
		case <-grace:
			return answer{}, i18n.Errorf("cancelled, but it has not stopped and may still run: %w", ctx.Err())
		}
	}
}

// outcome turns an answer into Call's error.
func (c *Client) outcome(ctx context.Context, method string, a answer, result any) error {
	var rpc *jrpc2.Error
	switch {
	case a.err == nil:
	case errors.As(a.err, &rpc) && rpc.Code == appCode:
		err := decodeFault(rpc).on(c.host, method)
		if ctx.Err() != nil && !errors.Is(err, ctx.Err()) {
			return i18n.Errorf("%w: %w", ctx.Err(), err)
		}
		return err
	case errors.As(a.err, &rpc) && rpc.Code == jrpc2.MethodNotFound:
		return fault{Code: CodeUnknownMethod, Message: "the host does not know this method"}.on(c.host, method)
	case c.rpc.IsStopped() || errors.Is(a.err, errWrite):
		return c.disconnected(method, a.err)
	default:
		// Only a request that is too long.
		return i18n.Errorf("%s: %s: %w", c.host, method, a.err)
	}
	if result == nil {
		return nil
	}
	if err := a.rsp.UnmarshalResult(result); err != nil {
		return i18n.Errorf("%s: %s: decode the result: %w", c.host, method, err)
	}
	return nil
}

func decodeFault(e *jrpc2.Error) fault {
	var f fault
	if err := json.Unmarshal(e.Data, &f); err != nil || f.Code == "" {
		f.Code = CodeError
	}
	f.Message = e.Message
	return f
}

// disconnected explains how the connection ended; why reading ended is better
// than what the call itself knows.
func (c *Client) disconnected(method string, cause error) error {
	select {
	case <-c.broken:
		c.mu.Lock()
		cause = c.cause
		c.mu.Unlock()
	case <-time.After(endWait):
	}
	return brokenSession(c.host, method, c.stream, cause)
}

// brokenSession makes the error of a session that ended too early, with all
// that is known about why.
func brokenSession(host, what string, s Stream, cause error) error {
	ended := make(chan error, 1)
	go func() { ended <- s.Wait() }()
	select {
	case err := <-ended:
		switch {
		case err == nil:
		case errors.Is(cause, io.EOF):
			cause = err
		default:
			cause = i18n.Errorf("%w; %w", cause, err)
		}
	case <-time.After(endWait): // it has closed its output and still runs
	}
	err := i18n.Errorf("%s: %s: %w: %w", host, what, ErrDisconnected, cause)
	if said := s.Stderr(); said != "" && !strings.Contains(err.Error(), said) {
		err = i18n.Errorf("%w; it said last: %q", err, said)
	}
	return err
}

// register gives a new call its number and the box of its latest progress.
func (c *Client) register() (int64, chan Progress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next++
	box := make(chan Progress, 1)
	c.boxes[c.next] = box
	return c.next, box
}

func (c *Client) forget(call int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.boxes, call)
}

// takeProgress puts a progress notification into its call's box, in the place
// of an older one. It is called in the order of arrival and never blocks.
func (c *Client) takeProgress(line []byte) bool {
	if !bytes.Contains(line[:min(len(line), 64)], []byte(`"method"`)) {
		return false // an answer: do not decode it twice
	}
	var msg struct {
		Method string       `json:"method"`
		Params progressNote `json:"params"`
	}
	if err := json.Unmarshal(line, &msg); err != nil || msg.Method != noteProgress {
		return false
	}
	c.mu.Lock()
	box := c.boxes[msg.Params.Call]
	c.mu.Unlock()
	if box == nil {
		return true
	}
	select {
	case <-box:
	default:
	}
	box <- msg.Params.Progress
	return true
}

// answer is what came of a call.
type answer struct {
	rsp *jrpc2.Response
	err error
}

// endWait is how long an error waits for a better explanation of itself.
const endWait = 500 * time.Millisecond
