package transport

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/creachadair/jrpc2"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
)

// Call runs a method on the host and decodes its result into result, unless result is nil. If
// progress is not nil, it is called from this goroutine with the latest report. Reports that arrive
// while it runs are dropped, except for the last one.
//
// When ctx is done, Call cancels the method and waits up to CancelGrace for it to stop. A nil error
// then means that the method completed anyway. An error that wraps ctx.Err() means that the method
// stopped, or that it may still be running.
//
// An error from the method is a *RemoteError. After ErrDisconnected, it is unknown whether the
// method did its work.
func (c *Client) Call(ctx context.Context, method string, params, result any, progress func(Progress)) (err error) {
	defer logging.Trace(ctx, "rpc", "host", c.host, "method", method)(&err)
	if err := ctx.Err(); err != nil {
		return i18n.Errorf("%s: %s: not started: %w", c.host, method, err)
	}
	raw, err := json.Marshal(params)
	if err != nil {
		return i18n.Errorf("%s: %s: encode parameters: %w", c.host, method, err)
	}
	call, reports := c.register()
	defer c.forget(call)
	answers := make(chan response, 1)
	go func() {
		rsp, err := c.rpc.Call(context.WithoutCancel(ctx), method, envelope{Call: call, Params: raw})
		answers <- response{rsp, err}
	}()
	if progress == nil {
		progress = func(Progress) {}
	}
	a, err := c.await(ctx, call, reports, answers, progress)
	if err != nil {
		return i18n.Errorf("%s: %s: %w", c.host, method, err)
	}
	return c.decodeResponse(ctx, method, a, result)
}

// await forwards progress until the response arrives, or until the grace period of a canceled call
// expires.
func (c *Client) await(ctx context.Context, call int64, reports chan Progress, answers chan response, progress func(Progress)) (response, error) {
	cancelled := ctx.Done()
	var grace <-chan time.Time
	for {
		select {
		case p := <-reports:
			progress(p)
		case a := <-answers:
			select { // deliver the last report first
			case p := <-reports:
				progress(p)
			default:
			}
			return a, nil
		case <-cancelled:
			cancelled = nil
			limit := cmp.Or(c.opts.CancelGrace, 5*time.Second)
			grace = time.After(limit)
			// Notify in a goroutine, because the write can block if the host hangs.
			go func() {
				// The call's own context is already canceled.
				_ = c.rpc.Notify(context.Background(), methodCancel, envelope{Call: call})
			}()
		case <-grace:
			return response{}, i18n.Errorf("canceled, but the call has not stopped and may still be running: %w", ctx.Err())
		}
	}
}

// decodeResponse decodes a response into result, or converts it to the error that Call returns.
func (c *Client) decodeResponse(ctx context.Context, method string, answer response, result any) error {
	var rpcErr *jrpc2.Error
	switch {
	case answer.err == nil:
	case errors.As(answer.err, &rpcErr) && rpcErr.Code == appCode:
		err := decodeFault(rpcErr).remoteError(c.host, method)
		if ctx.Err() != nil && !errors.Is(err, ctx.Err()) {
			return i18n.Errorf("%w: %w", ctx.Err(), err)
		}
		return err
	case errors.As(answer.err, &rpcErr) && rpcErr.Code == jrpc2.MethodNotFound:
		text := i18n.Textf("the host does not support this method")
		return fault{Code: CodeUnknownMethod, Message: text}.remoteError(c.host, method)
	case c.rpc.IsStopped() || errors.Is(answer.err, errWrite):
		return c.disconnectedError(method, answer.err)
	default:
		// The only remaining cause is a request that is too large.
		return i18n.Errorf("%s: %s: %w", c.host, method, answer.err)
	}
	if result == nil {
		return nil
	}
	if err := answer.rsp.UnmarshalResult(result); err != nil {
		return i18n.Errorf("%s: %s: decode result: %w", c.host, method, err)
	}
	return nil
}

// decodeFault returns the fault in a method's error. If it is unreadable, only the message is kept.
func decodeFault(e *jrpc2.Error) fault {
	var f fault
	if err := json.Unmarshal(e.Data, &f); err != nil || f.Code == "" {
		return fault{Code: CodeError, Message: i18n.Verbatim(e.Message)}
	}
	return f
}

// disconnectedError returns the error for a lost connection. It prefers the reader's error, which is
// more specific than the call's.
func (c *Client) disconnectedError(method string, cause error) error {
	select {
	case <-c.broken:
		c.mu.Lock()
		cause = c.cause
		c.mu.Unlock()
	case <-time.After(endWait):
	}
	return brokenSessionError(c.host, method, c.stream, cause)
}

// brokenSessionError returns the error for a session that ended early, including the remote command's
// exit status and standard error if they are available.
func brokenSessionError(host, what string, s Stream, cause error) error {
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
	case <-time.After(endWait): // the command closed its output but is still running
	}
	err := i18n.Errorf("%s: %s: %w: %w", host, what, ErrDisconnected, cause)
	if stderr := s.Stderr(); stderr != "" && !strings.Contains(err.Error(), stderr) {
		err = i18n.Errorf("%w; last output: %q", err, stderr)
	}
	return err
}

// register returns the ID of a new call, and a channel that holds its latest progress.
func (c *Client) register() (int64, chan Progress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastCallID++
	reports := make(chan Progress, 1)
	c.progress[c.lastCallID] = reports
	return c.lastCallID, reports
}

func (c *Client) forget(call int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.progress, call)
}

// takeProgress reports whether line is a progress notification, and delivers it to its call in place
// of any undelivered one. It is called in order of arrival and never blocks.
func (c *Client) takeProgress(line []byte) bool {
	if !bytes.Contains(line[:min(len(line), 64)], []byte(`"method"`)) {
		return false // a response; avoid decoding it twice
	}
	var msg struct {
		Method string               `json:"method"`
		Params progressNotification `json:"params"`
	}
	if err := json.Unmarshal(line, &msg); err != nil || msg.Method != methodProgress {
		return false
	}
	c.mu.Lock()
	reports := c.progress[msg.Params.Call]
	c.mu.Unlock()
	if reports == nil {
		return true
	}
	select {
	case <-reports:
	default:
	}
	reports <- msg.Params.Progress
	return true
}

type response struct {
	rsp *jrpc2.Response
	err error
}

// endWait is how long to wait for a more specific cause of a lost connection.
const endWait = 500 * time.Millisecond
