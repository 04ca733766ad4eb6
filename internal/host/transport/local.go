package transport

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// RunFunc runs a salvor command line in this process. The first argument is "host". Command.Run is
// a RunFunc.
type RunFunc func(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) error

// Local is the Transport for the local host that runs commands in this process.
type Local struct {
	// Run runs the command line of a session.
	Run RunFunc
	// Name is the result of String. It defaults to "local".
	Name string
	// Grace is how long a closed session may take to stop. It defaults to DefaultGrace.
	Grace time.Duration
}

// String returns the host's name.
func (l Local) String() string { return cmp.Or(l.Name, "local") }

// Start runs the command line in a goroutine.
func (l Local) Start(ctx context.Context, args ...string) (Stream, error) {
	if l.Run == nil {
		return nil, i18n.Errorf("start a session on %s: no command is configured", l)
	}
	if err := ctx.Err(); err != nil {
		return nil, i18n.Errorf("start a session on %s: %w", l, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	stdinR, stdinW := io.Pipe()
	stdoutR, stdoutW := io.Pipe()
	s := &localStream{
		in: stdinW, out: stdoutR, cancel: cancel, done: make(chan struct{}),
		grace: cmp.Or(l.Grace, DefaultGrace), name: l.String(),
	}
	go func() {
		defer cancel() // after done is closed: see disconnect
		defer close(s.done)
		s.err = l.Run(ctx, args, stdinR, stdoutW, &s.tail)
		if s.err != nil {
			fmt.Fprintln(&s.tail, s.err)
		}
		_ = stdoutW.Close() // never fails: see io.PipeWriter
		_ = stdinR.Close()
	}()
	s.stop = context.AfterFunc(ctx, s.disconnect)
	return s, nil
}

type localStream struct {
	in     *io.PipeWriter
	out    *io.PipeReader
	tail   Tail
	cancel context.CancelFunc
	stop   func() bool
	done   chan struct{}
	err    error // written before done is closed
	grace  time.Duration
	name   string

	once     sync.Once
	closeErr error
}

func (s *localStream) Read(p []byte) (int, error)  { return s.out.Read(p) }
func (s *localStream) Write(p []byte) (int, error) { return s.in.Write(p) }
func (s *localStream) Stderr() string              { return s.tail.String() }

// disconnect closes both pipes. It runs when the session's context is done, which also happens
// after the command returns. By then, its output has been read or is no longer needed.
func (s *localStream) disconnect() {
	_ = s.in.Close()
	select {
	case <-s.done: // the command closed its own end: let the reader see EOF
	default:
		_ = s.out.Close()
	}
}

func (s *localStream) Wait() error {
	<-s.done
	return s.err
}

func (s *localStream) Close() error {
	s.once.Do(func() {
		defer s.stop()
		_ = s.in.Close()
		_ = s.out.Close()
		for range 2 { // wait once after closing the pipes, and once more after canceling the context
			select {
			case <-s.done:
				return
			case <-time.After(s.grace):
				s.cancel()
			}
		}
		s.closeErr = i18n.Errorf("close the session on %s: the command did not stop within %s and is still running in the background", s.name, 2*s.grace)
	})
	return s.closeErr
}
