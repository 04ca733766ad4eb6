package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// handshakeTimeout limits the time from connecting to the server's answer.
const handshakeTimeout = 5 * time.Second

// answer is the server's response to a command line.
type answer struct {
	Refused i18n.Text `json:"refused,omitzero"`
}

// stream is either side of a session. It implements transport.Stream.
type stream struct {
	conn  *tls.Conn
	in    *bufio.Reader
	ended context.Context
	end   context.CancelFunc
}

// newStream returns a stream that lasts until ctx is done, it is closed, or a read fails.
func newStream(ctx context.Context, conn *tls.Conn) *stream {
	s := &stream{conn: conn, in: bufio.NewReaderSize(conn, 16<<10)}
	s.ended, s.end = context.WithCancel(ctx)
	context.AfterFunc(s.ended, func() { _ = conn.NetConn().Close() }) // closing conn itself could block
	return s
}

func (s *stream) send(v any) error { return json.NewEncoder(s.conn).Encode(v) }

// receive decodes one line, which must fit in the buffer.
func (s *stream) receive(v any) error {
	line, err := s.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	return json.Unmarshal(line, v)
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.in.Read(p)
	if err != nil {
		s.end()
	}
	return n, err
}

func (s *stream) Write(p []byte) (int, error) { return s.conn.Write(p) }

// Stderr is empty, because the commands report their errors in their own protocols.
func (s *stream) Stderr() string { return "" }

func (s *stream) Wait() error {
	<-s.ended.Done()
	return nil
}

// Close does not wait for the command to stop, because it holds no lock and runs no action.
func (s *stream) Close() error {
	s.end()
	return nil
}
