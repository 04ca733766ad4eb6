package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// errClosedPipe is the cause with which UntilHangup ends a context if the output's reader has exited.
var errClosedPipe = i18n.Errorf("the output is no longer read")

// UntilHangup returns a context that ends when the terminal closes, except under nohup, or when a write
// finds that the reader of the output has exited. Those signals would otherwise end the process before
// it has removed its temporary files. SurviveHangup turns this off.
func (ui *UI) UntilHangup(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGPIPE)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	ui.ignoreHangup = func() { signal.Stop(signals) }
	out, errOut := ui.Out, ui.Err
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case s := <-signals:
				if s == syscall.SIGHUP {
					cancel(nil)
				} else if isClosedPipe(out) || isClosedPipe(errOut) { // a socket or a child's pipe raises SIGPIPE too
					cancel(errClosedPipe)
				}
			}
		}
	}()
	return ctx, func() { signal.Stop(signals); cancel(nil) }
}

// LostReader reports whether a command has failed with err because the reader of its output has exited.
// ctx is that of UntilHangup.
func (ui *UI) LostReader(ctx context.Context, err error) bool {
	if errors.Is(context.Cause(ctx), errClosedPipe) {
		return err != nil
	}
	return errors.Is(cmp.Or(ui.writeErr, err), syscall.EPIPE) && isClosedPipe(ui.Out) // the signal is still on its way
}

// isClosedPipe reports whether w is a pipe or socket without a reader.
func isClosedPipe(w io.Writer) (closed bool) {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	conn, err := f.SyscallConn()
	return err == nil && conn.Control(func(fd uintptr) {
		state := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
		_, err := unix.Poll(state, 0)
		closed = err == nil && state[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
	}) == nil && closed
}

// SurviveHangup keeps the command running if its output is no longer read, because the terminal
// was closed, the connection broke or a pipe's reader exited. An approved repair must not stop
// halfway for that; the journal and the report record the rest. Ctrl-C still interrupts it.
func (ui *UI) SurviveHangup() {
	if _, already := ui.Out.(hangupWriter); already {
		return
	}
	// The channel is never read. The signals are caught rather than ignored, because child
	// processes, such as etcd members, would inherit an ignored signal.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE)
	if ui.ignoreHangup != nil {
		ui.ignoreHangup()
	}
	ui.Out, ui.Err = hangupWriter{ui.Out}, hangupWriter{ui.Err}
}

// hangupWriter is a writer that silently discards output once its reader is gone.
type hangupWriter struct{ io.Writer }

func (l hangupWriter) Write(b []byte) (int, error) {
	n, err := l.Writer.Write(b)
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.EIO) && isDevice(l.Writer) {
		return len(b), nil
	}
	return n, err
}

// isDevice reports whether w is a character device. EIO means a hangup on a terminal, but a disk
// failure on a regular file.
func isDevice(w io.Writer) bool {
	f, ok := fileOf(w)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// fileOf returns the file that w writes to, if any.
func fileOf(w io.Writer) (*os.File, bool) {
	if l, ok := w.(hangupWriter); ok {
		w = l.Writer
	}
	f, ok := w.(*os.File)
	return f, ok
}

// asyncWriter is a writer that never blocks, so that a stalled reader, such as a pager or a
// terminal after Ctrl-S, cannot delay a repair. It drops output when its queue is full.
type asyncWriter struct {
	queue   chan []byte
	drained chan struct{}
}

func newAsyncWriter(w io.Writer) *asyncWriter {
	p := &asyncWriter{queue: make(chan []byte, 1024), drained: make(chan struct{})}
	go func() {
		defer close(p.drained)
		for b := range p.queue {
			_, _ = w.Write(b) // the journal records the same events
		}
	}()
	return p
}

func (p *asyncWriter) Write(b []byte) (int, error) {
	select {
	case p.queue <- bytes.Clone(b):
	default:
	}
	return len(b), nil
}

// close waits up to a second for queued output. Write must not be called afterwards.
func (p *asyncWriter) close() {
	close(p.queue)
	select {
	case <-p.drained:
	case <-time.After(time.Second):
	}
}
