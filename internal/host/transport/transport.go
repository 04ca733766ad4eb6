package transport

import (
	"context"
	"io"
	"strings"
	"sync"
	"time"
)

// Transport runs the salvor binary on a host.
type Transport interface {
	// Start runs the binary with the given arguments and connects to its standard streams. The
	// session lasts until the command exits or the stream is closed. Canceling ctx has the same
	// effect as Close.
	Start(ctx context.Context, args ...string) (Stream, error)
	// String returns the host's name for use in messages.
	String() string
}

// Stream is one session. Read reads the remote command's standard output, and Write writes to its
// standard input. They may be called concurrently.
type Stream interface {
	io.Reader
	io.Writer
	// Close closes the command's standard input, unblocks Read and Write, and waits for the command
	// to stop its work and exit. After a grace period, Close kills the command and returns an
	// error. It is safe to call Close more than once.
	Close() error
	// Wait waits for the command to exit and returns its error.
	Wait() error
	// Stderr returns the end of the command's standard error, for use in messages.
	Stderr() string
}

// DefaultGrace is how long a closed session may take to stop its work.
const DefaultGrace = 10 * time.Second

const tailSize = 4 << 10

// Tail keeps the last 4 KiB written to it, so that an error can quote what a command printed before
// it failed. The zero value is ready to use, and it is safe for concurrent writers.
type Tail struct {
	mu  sync.Mutex
	buf []byte
}

// Write never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, p...)
	if extra := len(t.buf) - tailSize; extra > 0 {
		t.buf = append(t.buf[:0], t.buf[extra:]...)
	}
	return len(p), nil
}

// String returns the kept output without leading and trailing white space.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.buf))
}
