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

// connErrorRecorder records the last network error on a client's connections. gRPC passes on only the
// error's text, and deciding whether a member is stopped must not depend on parsing that.
type connErrorRecorder struct {
	mu  sync.Mutex
	err error
}

func (h *connErrorRecorder) record(err error) {
	if err == nil || errors.Is(err, net.ErrClosed) {
		return // we closed it ourselves, after the error that is already recorded
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err = err
}

func (h *connErrorRecorder) last() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.err
}

// dialOptions returns the options that make a client's connections report their errors to h. The
// connections go directly to the member and ignore any proxy settings.
func (h *connErrorRecorder) dialOptions(endpoint string, conf *tls.Config) []grpc.DialOption {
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
			h.record(err)
			return nil, err
		}
		if secure {
			return conn, nil // recordingCredentials wraps the TLS connection instead
		}
		return recordingConn{conn, h}, nil
	})}
	if !secure {
		return out
	}
	if conf == nil {
		conf = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	return append(out, grpc.WithTransportCredentials(recordingCredentials{credentials.NewTLS(conf), h}))
}

type recordingConn struct {
	net.Conn
	recorder *connErrorRecorder
}

func (c recordingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.recorder.record(err)
	return n, err
}

func (c recordingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.recorder.record(err)
	return n, err
}

// recordingCredentials records TLS handshake errors, and later errors on the connection. With TLS
// 1.3, a server rejects a client certificate only after the handshake, on the first read.
type recordingCredentials struct {
	credentials.TransportCredentials
	recorder *connErrorRecorder
}

func (s recordingCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := s.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		s.recorder.record(err)
		return nil, nil, err
	}
	return recordingConn{conn, s.recorder}, info, nil
}

func (s recordingCredentials) Clone() credentials.TransportCredentials {
	return recordingCredentials{s.TransportCredentials.Clone(), s.recorder}
}

// unary is an interceptor that adds the recorded connection error to an Unavailable error.
func (h *connErrorRecorder) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := invoke(ctx, method, req, reply, cc, opts...)
	if cause := h.last(); cause != nil && status.Code(err) == codes.Unavailable {
		return unreachableError{err, cause}
	}
	return err
}

// unreachableError is a gRPC error together with the connection error that caused it.
type unreachableError struct{ err, cause error }

func (u unreachableError) Error() string              { return u.err.Error() }
func (u unreachableError) Unwrap() []error            { return []error{u.err, u.cause} }
func (u unreachableError) GRPCStatus() *status.Status { return status.Convert(u.err) }

// Reason classifies the error by its gRPC code, its etcd error, or the underlying connection error.
func (p clientError) Reason() cluster.Reason {
	if errors.Is(p.err, context.DeadlineExceeded) {
		return cluster.ReasonSilent
	}
	if isAuthError(p.err) {
		return cluster.ReasonLogin
	}
	var u unreachableError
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
