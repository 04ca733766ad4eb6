package transport

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/creachadair/jrpc2"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
)

// DialOptions configures a connection to a host.
type DialOptions struct {
	// Host is the host's name in errors. It defaults to the transport's name.
	Host string
	// Version is this binary's version. The host's must match.
	Version string
	// StateDir is the directory on the host that holds its lock and cases.
	StateDir string
	// HelloTimeout is how long the host may take to answer the first call. The default is 30s.
	HelloTimeout time.Duration
	// CancelGrace is how long Call waits for a canceled method to stop. The default is 5s.
	CancelGrace time.Duration
	// IdleTimeout is how long a transfer may make no progress. The default is 60s.
	IdleTimeout time.Duration
	// Heartbeat is how often the client sends a heartbeat. The default is 5s. Silence is how long the
	// host waits without receiving anything before it assumes the client is gone. The default is 30s.
	Heartbeat, Silence time.Duration
}

// Client is the coordinator's side of one connection. It is safe for concurrent use.
type Client struct {
	host      string
	transport Transport
	opts      DialOptions
	hello     Hello
	stream    Stream
	rpc       *jrpc2.Client
	broken    chan struct{} // closed when the connection has ended
	cancel    context.CancelFunc

	mu         sync.Mutex
	lastCallID int64
	progress   map[int64]chan Progress
	cause      error // why the connection ended
}

// Dial starts a server on the host and performs the handshake. ctx applies only to dialing. The
// connection lasts until Close.
func Dial(ctx context.Context, t Transport, opts DialOptions) (_ *Client, err error) {
	opts.Host = cmp.Or(opts.Host, t.String())
	defer logging.Trace(ctx, "connect", "host", opts.Host)(&err)
	connCtx, end := context.WithCancelCause(context.WithoutCancel(ctx))
	// The connection outlives ctx, but ctx must be able to interrupt Start, which may upload the binary.
	detach := context.AfterFunc(ctx, func() { end(context.Cause(ctx)) })
	stream, err := t.Start(connCtx, "host", "serve", "--state-dir", opts.StateDir)
	detach()
	if err != nil {
		end(nil)
		return nil, i18n.Errorf("connect to host %s: %w", opts.Host, err)
	}
	c := &Client{
		host: opts.Host, transport: t, opts: opts, stream: stream, cancel: func() { end(nil) },
		broken: make(chan struct{}), progress: map[int64]chan Progress{},
	}
	channel := newLineChannel(stream, stream)
	channel.intercept = c.takeProgress
	c.rpc = jrpc2.NewClient(channel, &jrpc2.ClientOptions{OnStop: func(_ *jrpc2.Client, err error) {
		c.mu.Lock()
		c.cause = err
		c.mu.Unlock()
		close(c.broken)
	}})
	if err := c.handshake(ctx); err != nil {
		return nil, errors.Join(i18n.Errorf("handshake with %s: %w", opts.Host, err), c.Close())
	}
	go c.sendHeartbeats(cmp.Or(opts.Heartbeat, heartbeatInterval))
	return c, nil
}

// handshake fails if the host has another version, which it rejects.
func (c *Client) handshake(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.opts.HelloTimeout, 30*time.Second))
	defer cancel()
	return c.Call(ctx, methodHello, helloParams{Protocol: Protocol, Version: c.opts.Version, Silence: cmp.Or(c.opts.Silence, silenceTimeout)}, &c.hello, nil)
}

// Host returns the host's name as it appears in errors.
func (c *Client) Host() string { return c.host }

// Hello returns the host's handshake response.
func (c *Client) Hello() Hello { return c.hello }

// Broken returns a channel that is closed when the connection ends, for any reason.
func (c *Client) Broken() <-chan struct{} { return c.broken }

// Close ends the connection. The host cancels its running methods, waits for them and releases the
// lock. Pending calls fail with ErrDisconnected.
func (c *Client) Close() error {
	err := c.stream.Close() // first, to unblock jrpc2's writes
	_ = c.rpc.Close()       // its error only says why reading ended
	c.cancel()
	return err
}
