package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/platform"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// deadAfter is how long a host may leave data unacknowledged before its connection is dropped.
const deadAfter = 15 * time.Second

// Transport reaches a host through its agent.
type Transport struct {
	// Name is the host's name, and Address the HOST:PORT of its agent.
	Name, Address string
	Key           *Key

	spoke atomic.Bool
}

// String returns the host's name.
func (t *Transport) String() string { return t.Name }

// Spoke reports whether the agent has ever responded.
func (t *Transport) Spoke() bool { return t.spoke.Load() }

// Start asks the agent to run a command line.
func (t *Transport) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	dialer := net.Dialer{Deadline: time.Now().Add(handshakeTimeout), Control: detectDeadHost}
	conn, err := dialer.DialContext(ctx, "tcp", t.Address)
	if err != nil {
		return nil, t.explain(cmp.Or(context.Cause(ctx), err))
	}
	s := newStream(ctx, tls.Client(conn, t.Key.tlsConfig()))
	_ = conn.SetDeadline(dialer.Deadline) // fails only if the next write does
	var a answer
	if err = s.send(args); err == nil {
		err = s.receive(&a)
	}
	if err != nil {
		s.end()
		return nil, t.explain(cmp.Or(context.Cause(ctx), err))
	}
	t.spoke.Store(true)
	if !a.Refused.IsZero() {
		s.end()
		return nil, i18n.Errorf("the agent on %s refused the request: %s", t.Name, a.Refused)
	}
	_ = conn.SetDeadline(time.Time{})
	return s, nil
}

// explain says what to check. That is part of the message, because logs and alerts show no hints.
func (t *Transport) explain(err error) error {
	if errors.Is(err, errOtherKey) {
		return i18n.Errorf("cannot authenticate the agent on %s at %s: %w; the file in backup.peerKey must be the same on all nodes", t.Name, t.Address, err)
	}
	_, port, _ := net.SplitHostPort(t.Address)
	return i18n.Errorf("cannot reach the agent on %s at %s: %w; check `systemctl status salvor-agent` there, and that the firewall allows TCP port %s "+
		"(with firewalld, run `firewall-cmd --zone=ZONE --add-port=%s/tcp` with and without --permanent)", t.Name, t.Address, err, port, port)
}

// detectDeadHost sets the timeout for unacknowledged data, which is about 15 minutes by default.
func detectDeadHost(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = platform.SetSendTimeout(fd, deadAfter) // the default works too
	})
}
