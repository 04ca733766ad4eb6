package transport

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// maxMessage is the maximum size of a JSON-RPC message, in bytes. Anything larger must be sent as
// a bulk transfer.
const maxMessage = 64 << 20

// lineChannel is a jrpc2 channel.Channel with one JSON value per line. Unlike jrpc2's own
// framings, it limits the message size and quotes unexpected output, such as a login shell's
// greeting, in its errors.
type lineChannel struct {
	r      *bufio.Reader
	w      io.Writer
	closed atomic.Bool
	// intercept sees each message in order of arrival, and returns true to consume it. It exists
	// because jrpc2's client delivers notifications in any order.
	intercept func([]byte) bool
}

func newLineChannel(r io.Reader, w io.Writer) *lineChannel {
	return &lineChannel{r: bufio.NewReaderSize(r, 64<<10), w: w}
}

// Send writes one message.
func (l *lineChannel) Send(msg []byte) error {
	if l.closed.Load() {
		return i18n.Errorf("%w: %w", errWrite, io.ErrClosedPipe)
	}
	if len(msg) > maxMessage {
		return i18n.Errorf("send message: %d {byte exceeds|bytes exceed} the limit of %d", len(msg), maxMessage)
	}
	if _, err := l.w.Write(append(msg, '\n')); err != nil {
		return i18n.Errorf("%w: %w", errWrite, err)
	}
	return nil
}

// errWrite indicates that a message was not written completely. The connection is then unusable.
var errWrite = i18n.Errorf("write message")

// Recv returns the next message that intercept does not consume.
func (l *lineChannel) Recv() ([]byte, error) {
	for {
		line, err := l.readLine()
		if err != nil {
			return nil, err
		}
		if len(line) == 0 || (line[0] != '{' && line[0] != '[') {
			return nil, i18n.Errorf("read message: unexpected output %.80q: another program is writing to the remote side's standard output", line)
		}
		if l.intercept == nil || !l.intercept(line) {
			return line, nil
		}
	}
}

func (l *lineChannel) readLine() ([]byte, error) {
	var line []byte
	for {
		part, err := l.r.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case err == nil:
			return line[:len(line)-1], nil
		case len(line) > maxMessage:
			return nil, i18n.Errorf("read message: longer than %d {byte|bytes}", maxMessage)
		case errors.Is(err, io.EOF) && len(line) > 0:
			return nil, i18n.Errorf("read message: truncated after %d {byte|bytes} (%.80q): %w", len(line), line, io.ErrUnexpectedEOF)
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

// Close only marks the channel as closed. The owners of the underlying streams close them, without
// holding jrpc2's locks.
func (l *lineChannel) Close() error {
	l.closed.Store(true)
	return nil
}

// Protocol is the version of the protocol between the coordinator and the hosts. It changes with
// every incompatible change.
const Protocol = 3

// The names of the built-in methods.
const (
	methodHello      = "hello"
	methodCancel     = "cancel" // a notification: {"call":N}
	methodLock       = "lock"
	methodCasePut    = "case.put"
	methodCaseAppend = "case.append"
	methodCaseList   = "case.list"
	methodCaseGet    = "case.get"
	methodFileStat   = "file.stat"
	methodHold       = "fetched.hold"
	methodKeep       = "fetched.keep"
	methodProgress   = "progress" // a notification to the coordinator
)

// Unit is what a Progress counts.
type Unit string

// The units of progress.
const (
	Bytes   Unit = "bytes"
	Entries Unit = "entries" // of a raft log
)

// Progress reports how far a call or a transfer has advanced.
type Progress struct {
	Done int64 `json:"done"`
	// Total is 0 if it is unknown.
	Total int64  `json:"total,omitempty"`
	Unit  Unit   `json:"unit,omitempty"`
	Note  string `json:"note,omitempty"`
	// Obstacle is what has begun to hold up the call, if anything has.
	Obstacle *i18n.Text `json:"obstacle,omitempty"`
}

// envelope wraps the parameters of every call on the wire.
type envelope struct {
	Call   int64           `json:"call"`
	Params json.RawMessage `json:"params,omitempty"`
}

// progressNotification carries the progress of one call.
type progressNotification struct {
	Call int64 `json:"call"`
	Progress
}

// helloParams is the coordinator's half of the handshake.
type helloParams struct {
	Protocol int    `json:"protocol"`
	Version  string `json:"version"`
	// Silence is how long the host waits without receiving anything before it assumes that the
	// coordinator is gone, in nanoseconds.
	Silence time.Duration `json:"silence"`
}

// Hello is the host's half of the handshake.
type Hello struct {
	Protocol int    `json:"protocol"`
	Version  string `json:"version"`
	Hostname string `json:"hostname"`
	OS       string `json:"os"`
	// PID is the process ID of the server on the host.
	PID int `json:"pid"`
}
