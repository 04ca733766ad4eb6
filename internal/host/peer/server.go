package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// maxSessions limits the authenticated connections.
const maxSessions = 128

// Command runs one session on its input and output. It must return soon after ctx is done.
type Command func(ctx context.Context, session io.ReadWriter) error

// Handler returns the Command for a command line, or the reason to refuse it.
type Handler func(args []string) (Command, error)

// Listen listens at an agent's address. It uses that port on all addresses if the host part is not
// a local IP address, as behind NAT, or is a name, which often resolves to loopback on the host itself.
func Listen(address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if _, err := netip.ParseAddr(host); err == nil {
		if l, err := net.Listen("tcp", address); !errors.Is(err, syscall.EADDRNOTAVAIL) {
			return l, err
		}
	}
	return net.Listen("tcp", ":"+port)
}

// Serve accepts sessions until ctx is done, and then closes l and the sessions. It does not wait
// for their commands, which may hang on a disk.
func Serve(ctx context.Context, l net.Listener, key *Key, handler Handler) {
	defer l.Close()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	s := &server{tls: key.tlsConfig(), handler: handler}
	for ctx.Err() == nil {
		conn, err := l.Accept()
		if err != nil { // for example, out of file descriptors
			_ = wait.Sleep(ctx, 100*time.Millisecond)
			continue
		}
		s.handshakes.add(conn)
		go s.serve(ctx, conn)
	}
}

type server struct {
	tls        *tls.Config
	handler    Handler
	handshakes handshakes
	sessions   atomic.Int32
}

func (s *server) serve(ctx context.Context, conn net.Conn) {
	client := newStream(ctx, tls.Server(conn, s.tls))
	defer client.Close()
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout)) // fails only if the next read does
	var args []string
	err := client.receive(&args) // the first read authenticates the client
	s.handshakes.remove(conn)
	if err != nil {
		return // not logged, or anyone could fill the log
	}
	command, err := s.handler(args)
	defer s.sessions.Add(-1)
	if s.sessions.Add(1) > maxSessions {
		err = i18n.Errorf("too many open sessions")
	}
	if err != nil {
		_ = client.send(answer{Refused: i18n.ErrorText(err)})
		return
	}
	if client.send(answer{}) == nil && conn.SetDeadline(time.Time{}) == nil {
		_ = command(client.ended, client) // it has sent its error to the client, if that is still there
	}
}
