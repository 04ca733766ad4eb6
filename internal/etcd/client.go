package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Client is a connection to one etcd member.
type Client struct {
	etcd        *clientv3.Client
	maintenance pb.MaintenanceClient
	session     *session
}

// DialMember is like Dial, but refuses a local address at which another etcd listens.
func DialMember(ctx context.Context, m cluster.Member, files cluster.TLS) (*Client, error) {
	if err := node.CheckAddress(ctx, m); err != nil {
		return nil, err
	}
	return Dial(ctx, m.ClientURLs, files)
}

// Dial returns a client for one member. All endpoints must be client URLs of that member. Dial reads
// the TLS files but does not connect. The first call does, and fails immediately with the cause if
// the member is unreachable. The caller must close the client.
func Dial(_ context.Context, endpoints []string, files cluster.TLS) (*Client, error) {
	if len(endpoints) == 0 {
		return nil, i18n.Errorf("dial etcd: no client URL is configured")
	}
	conf, err := TLSConfig(files)
	if err != nil {
		return nil, i18n.Errorf("dial etcd: %w", err)
	}
	password, err := Password(files)
	if err != nil {
		return nil, i18n.Errorf("dial etcd: %w", err)
	}
	recorder, login := &connErrorRecorder{}, &session{user: files.User, password: password}
	c, err := clientv3.New(clientv3.Config{
		Endpoints:            endpoints,
		TLS:                  conf,
		Logger:               zap.NewNop(),
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 5 * time.Second,
		// No retries here: each method decides what to retry.
		MaxUnaryRetries: 1,
		DialOptions: append(append(recorder.dialOptions(endpoints[0], conf), login.options()...),
			grpc.WithChainUnaryInterceptor(traceUnary, failFastUnary, recorder.unary),
			grpc.WithChainStreamInterceptor(failFastStream)),
	})
	if err != nil {
		return nil, i18n.Errorf("dial etcd %s: %w", strings.Join(endpoints, ","), err)
	}
	return &Client{etcd: c, maintenance: pb.NewMaintenanceClient(c.ActiveConnection()), session: login}, nil
}

// Close releases the connection.
func (c *Client) Close() error { return c.etcd.Close() }

// traceUnary traces each request for --debug.
func traceUnary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) (err error) {
	defer logging.Trace(ctx, "etcd request", "endpoint", path.Base(cc.Target()), "method", method)(&err)
	return invoke(ctx, method, req, reply, cc, opts...)
}

// failFastUnary overrides the etcd client's WaitForReady(true), which would turn "connection refused"
// and certificate errors into a timeout.
func failFastUnary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return invoke(ctx, method, req, reply, cc, append(opts, grpc.WaitForReady(false))...)
}

func failFastStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, stream grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	return stream(ctx, desc, cc, method, append(opts, grpc.WaitForReady(false))...)
}

// TLSConfig loads the TLS files. It returns nil if none are configured, which means plain text, or the
// system's CAs for an https URL.
func TLSConfig(files cluster.TLS) (*tls.Config, error) {
	if files.Files() == (cluster.TLS{}) {
		return nil, nil
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if files.CA != "" {
		pem, err := os.ReadFile(files.CA)
		if err != nil {
			return nil, i18n.Errorf("read CA certificate: %w", err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(pem) {
			return nil, i18n.Errorf("read CA certificate %s: no PEM certificate found", files.CA)
		}
	}
	if files.Cert == "" && files.Key == "" {
		return conf, nil
	}
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		return nil, i18n.Errorf("read client certificate %s with key %s: %w", files.Cert, files.Key, err)
	}
	conf.Certificates = []tls.Certificate{pair}
	return conf, nil
}

// errorSummary returns the message of err without gRPC's wrapping.
func errorSummary(err error) i18n.Text {
	if errors.Is(err, context.DeadlineExceeded) {
		return i18n.Textf("no answer in time")
	}
	s, ok := status.FromError(err)
	if !ok {
		return i18n.ErrorText(err)
	}
	if s.Code() == codes.DeadlineExceeded {
		return i18n.Textf("no answer in time")
	}
	msg := s.Message()
	for _, prefix := range []string{"last connection error: ", "connection error: desc = ", "transport: "} {
		if _, after, found := strings.Cut(msg, prefix); found {
			msg = after
		}
	}
	return i18n.Verbatim(strings.Trim(msg, `"`))
}

// clientError gives an error from the etcd client a readable message, and keeps it available to
// errors.Is.
type clientError struct{ err error }

func (p clientError) Error() string   { return p.Text().String() }
func (p clientError) Text() i18n.Text { return errorSummary(p.err) }
func (p clientError) Unwrap() error   { return p.err }

// wrapError prefixes an error from the etcd client with the operation that failed. It returns nil
// if err is nil.
func wrapError(what i18n.Text, err error) error {
	if err == nil {
		return nil
	}
	return i18n.Errorf("%s: %w", what, clientError{err})
}
