package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// heard keeps the last error of a client's connections: gRPC hands on its text
// alone, and whether a member is stopped must not depend on a text.
type heard struct {
	mu  sync.Mutex
	err error
}

func (h *heard) note(err error) {
	if err == nil || errors.Is(err, net.ErrClosed) {
		return // closed by this side, for what was noted before
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err = err
}

func (h *heard) last() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.err
}

// listen gives the options with which a client's connections are heard. They go to
// the member itself, through no proxy.
func (h *heard) listen(endpoint string, conf *tls.Config) []grpc.DialOption {
	secure := conf != nil
	if scheme, _, ok := strings.Cut(endpoint, "://"); ok {
		secure = scheme == "https" || scheme == "unixs"
	}
	out := []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		network := "tcp"
		if path, ok := strings.CutPrefix(address, "unix:"); ok {
			network, address = "unix", strings.TrimPrefix(path, "//")
		}
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err != nil {
			h.note(err)
			return nil, err
		}
		if secure {
			return conn, nil // heard above TLS
		}
		return hearing{conn, h}, nil
	})}
	if !secure {
		return out
	}
	if conf == nil {
		conf = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	return append(out, grpc.WithTransportCredentials(shaken{credentials.NewTLS(conf), h}))
}

// hearing is a connection whose errors are noted.
type hearing struct {
	net.Conn
	h *heard
}

func (c hearing) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.h.note(err)
	return n, err
}

func (c hearing) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.h.note(err)
	return n, err
}

// shaken are credentials whose failed handshakes are noted. With TLS 1.3 a server
// refuses a client's certificate only after that, in the first answer.
type shaken struct {
	credentials.TransportCredentials
	h *heard
}

func (s shaken) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := s.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		s.h.note(err)
		return nil, nil, err
	}
	return hearing{conn, s.h}, info, nil
}

func (s shaken) Clone() credentials.TransportCredentials {
	return shaken{s.TransportCredentials.Clone(), s.h}
}

// unary gives a call that found no connection the error of the connection.
func (h *heard) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := invoke(ctx, method, req, reply, cc, opts...)
	if cause := h.last(); cause != nil && status.Code(err) == codes.Unavailable {
		return unreached{err, cause}
	}
	return err
}

// unreached is gRPC's error with the one that caused it.
type unreached struct{ err, cause error }

func (u unreached) Error() string              { return u.err.Error() }
func (u unreached) Unwrap() []error            { return []error{u.err, u.cause} }
func (u unreached) GRPCStatus() *status.Status { return status.Convert(u.err) }

// Reason says of which kind the error is, by gRPC's code, etcd's own error, or the
// error of the connection.
func (p plain) Reason() cluster.Reason {
	if errors.Is(p.err, context.DeadlineExceeded) {
		return cluster.ReasonSilent
	}
	if login(p.err) {
		return cluster.ReasonLogin
	}
	var u unreached
	switch status.Code(toStatus(p.err)) {
	case codes.DeadlineExceeded:
		return cluster.ReasonSilent
	case codes.Canceled:
		return cluster.ReasonCutOff
	case codes.ResourceExhausted:
		return cluster.ReasonTooMany
	case codes.Unavailable:
		if errors.As(p.err, &u) {
			return cluster.ReasonOf(u.cause)
		}
	default:
		return cluster.ReasonOf(p.err)
	}
	return ""
}
