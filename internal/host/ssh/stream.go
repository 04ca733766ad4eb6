package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// stream is one session. Two goroutines copy its data through pipes, so that Close unblocks Read and
// Write even if the host hangs.
type stream struct {
	conn    *conn
	opts    Options
	session *ssh.Session
	in      *io.PipeWriter
	out     *io.PipeReader
	stderr  transport.Tail // standard error
	noise   transport.Tail // output that preceded the launcher's start marker
	pid     atomic.Int64
	done    chan struct{}
	err     error // written before done is closed
	release func()
	// killer kills the session's process group from another session. It is nil for commands that
	// never need to be killed.
	killer atomic.Pointer[func(pid int64) error]

	once     sync.Once
	closeErr error
}

// start runs a command on the host. If it succeeds, release is called when the session ends, possibly
// more than once. If the host refuses the session, start retries briefly, because sshd may still be
// cleaning up a session that has just ended.
func (c *conn) start(ctx context.Context, o Options, cmd command, release func()) (*stream, error) {
	for delay := 10 * time.Millisecond; ; delay *= 2 {
		s, err := c.tryStart(ctx, o, cmd, release)
		if err == nil || !isSessionLimit(err) || delay > 200*time.Millisecond {
			return s, err
		}
		if wait.Sleep(ctx, delay) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// isSessionLimit reports whether err means that the connection accepts no more sessions.
func isSessionLimit(err error) bool {
	var refused *ssh.OpenChannelError
	return errors.As(err, &refused)
}

// tryStart opens one session, and starts the goroutines that copy its data and wait for its end.
func (c *conn) tryStart(ctx context.Context, o Options, cmd command, release func()) (*stream, error) {
	commandLine, err := encodeArgs(cmd.args)
	if err != nil {
		return nil, err
	}
	s := &stream{conn: c, opts: o, done: make(chan struct{}), release: release}
	stdin, stdout, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	inR, inW := io.Pipe()
	outR, outW := io.Pipe()
	s.in, s.out = inW, outR
	go s.copyStdin(stdin, append(commandLine, cmd.input...), inR)
	go s.copyStdout(stdout, outW)
	go func() {
		err := s.session.Wait()
		var missing *ssh.ExitMissingError
		if errors.As(err, &missing) { // the connection probably broke; wait for the reason
			select {
			case <-c.done:
			case <-time.After(200 * time.Millisecond):
			}
		}
		s.err = exitError(err, c.endError())
		close(s.done)
		_ = inR.CloseWithError(io.ErrClosedPipe)
		release()
	}()
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	go func() { <-s.done; stop() }()
	return s, nil
}

// open opens the session with a timeout, because a host can accept a connection and then be unable
// to start any process.
func (s *stream) open(ctx context.Context) (stdin io.WriteCloser, stdout io.Reader, err error) {
	opened := make(chan error, 1)
	var session *ssh.Session
	go func() {
		var err error
		if session, err = s.conn.client.NewSession(); err == nil {
			session.Stderr = &s.stderr
			stdin, _ = session.StdinPipe() // fails only after Start
			stdout, _ = session.StdoutPipe()
			err = session.Start(launcher)
		}
		opened <- err
	}()
	limit := s.opts.Limits.connectTimeout()
	select {
	case err = <-opened:
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-time.After(limit):
		err = i18n.Errorf("the host did not start a session within %s", limit)
	}
	switch {
	case err == nil:
		s.session = session
		return stdin, stdout, nil
	case isSessionLimit(err):
		return nil, nil, withHint(i18n.Errorf("the host refused another session: %w", err), "increase MaxSessions in its sshd_config (the default is 10)")
	case s.conn.ended() && s.conn.endError() != nil:
		err = s.conn.endError()
	}
	go func() { // close the session if it opens after all
		if <-opened == nil {
			_ = session.Close()
		}
	}()
	return nil, nil, err
}

// copyStdin sends the command line, followed by everything written to the stream. It then closes the
// remote standard input.
func (s *stream) copyStdin(stdin io.WriteCloser, commandLine []byte, from *io.PipeReader) {
	_, err := stdin.Write(commandLine)
	if err == nil {
		_, err = io.Copy(stdin, from)
	}
	if err == nil {
		err = io.ErrClosedPipe
	}
	_ = stdin.Close()
	_ = from.CloseWithError(err)
}

// copyStdout delivers the output that follows the launcher's start marker. It keeps draining after
// the reader is closed, because a remote command that is blocked in a write cannot exit.
func (s *stream) copyStdout(stdout io.Reader, to *io.PipeWriter) {
	r := bufio.NewReaderSize(stdout, 64<<10)
	err := s.readStartMarker(r)
	if err == nil {
		_, err = io.Copy(to, r)
	}
	_ = to.CloseWithError(err) // nil is io.EOF
	_, _ = io.Copy(io.Discard, r)
}

// readStartMarker reads up to and including the launcher's start marker.
func (s *stream) readStartMarker(r *bufio.Reader) error {
	for n := 0; n < maxNoise; {
		line, err := r.ReadSlice('\n')
		n += len(line)
		// A login greeting may not end with a newline.
		if i := bytes.LastIndex(line, []byte(startMarker)); err == nil && i >= 0 {
			pid, parseErr := strconv.ParseInt(string(bytes.TrimSpace(line[i+len(startMarker):])), 10, 64)
			if parseErr == nil && pid > 1 { // killing the group -1 would kill every process
				_, _ = s.noise.Write(line[:i])
				s.pid.Store(pid)
				return nil
			}
		}
		_, _ = s.noise.Write(line)
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
	return i18n.Errorf("the remote login shell prints too much output before running the command")
}

func (s *stream) Read(p []byte) (int, error)  { return s.out.Read(p) }
func (s *stream) Write(p []byte) (int, error) { return s.in.Write(p) }

// closeStdin closes the remote standard input. The output can still be read.
func (s *stream) closeStdin() { _ = s.in.Close() }

// Stderr returns the end of the standard error. If the command never started, it includes the
// output of the login shell.
func (s *stream) Stderr() string {
	output := s.stderr.String()
	if s.pid.Load() == 0 {
		output = strings.TrimSpace(s.noise.String() + "\n" + output)
	}
	return output
}

func (s *stream) Wait() error {
	<-s.done
	return s.err
}

func (s *stream) Close() error {
	s.once.Do(func() {
		_ = s.in.CloseWithError(io.ErrClosedPipe)
		_ = s.out.CloseWithError(io.ErrClosedPipe)
		grace := cmp.Or(s.opts.Limits.Grace, transport.DefaultGrace)
		select {
		case <-s.done:
		case <-time.After(grace):
			s.closeErr = s.kill(grace)
		}
		s.release()
	})
	return s.closeErr
}

// kill ends a session whose command does not stop. sshd does not deliver signals to root's sessions,
// so a second session kills it. The launcher is the leader of its own process group.
func (s *stream) kill(grace time.Duration) error {
	pid := s.pid.Load()
	err := i18n.Errorf("its process ID is unknown")
	if killer := s.killer.Load(); pid > 0 && killer != nil {
		err = (*killer)(pid)
	}
	_ = s.session.Close()
	if err == nil {
		select {
		case <-s.done:
			return i18n.Errorf("close the session on %s: process %d did not stop within %s and was killed", s.opts.Name, pid, grace)
		case <-time.After(time.Second):
			err = i18n.Errorf("the process did not exit after SIGKILL")
		}
	}
	return i18n.Errorf("close the session on %s: the command did not stop within %s and may still be running: %w", s.opts.Name, grace, err)
}

// output runs a command and returns its output without leading and trailing white space.
func (c *conn) output(ctx context.Context, o Options, cmd command) (string, error) {
	s, err := c.start(ctx, o, cmd, func() {})
	if err != nil {
		return "", err
	}
	defer s.Close()
	s.closeStdin()
	b, err := io.ReadAll(io.LimitReader(s, 64<<10))
	err = cmp.Or(s.Wait(), err)
	if cause := context.Cause(ctx); cause != nil && err != nil {
		err = cause
	}
	return string(bytes.TrimSpace(b)), o.withStderr(err, s.Stderr())
}
