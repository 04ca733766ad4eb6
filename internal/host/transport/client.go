package transport

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/creachadair/jrpc2"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DialOptions says how to talk to a host.
type DialOptions struct {
	// Host names the machine in errors; the transport's name when empty.
	Host string
	// Version is this binary's; the host must have the same.
	Version string
	// StateDir is the folder of the host's lock and cases, on that machine.
	StateDir string
	// HelloTimeout is how long the host may take to answer the first call;
	// 30 s when 0.
	HelloTimeout time.Duration
	// CancelGrace is how long Call waits for a cancelled method to stop; 5 s
	// when 0.
	CancelGrace time.Duration
	// IdleTimeout is how long a transfer may stand still; 60 s when 0.
	IdleTimeout time.Duration
	// Heartbeat is how often the host hears of this side; 5 s when 0. Silence
	// is how long it may hear nothing before it takes this side for gone; 30 s
	// when 0.
	Heartbeat, Silence time.Duration
}

// Client is the coordinator's side of one connection. It is safe for use by
// many goroutines.
type Client struct {
	host      string
	transport Transport
	opts      DialOptions
	hello     Hello
	stream    Stream
	rpc       *jrpc2.Client
	broken    chan struct{} // closed when the connection has ended
	end       context.CancelFunc

	mu    sync.Mutex
	next  int64
	boxes map[int64]chan Progress
	cause error // why the connection ended
}

// Dial starts a server on the machine and greets it. ctx bounds only the
// dialling; the connection lasts until Close.
func Dial(ctx context.Context, t Transport, opts DialOptions) (*Client, error) {
	if opts.Host == "" {
		opts.Host = t.String()
	}
	life, end := context.WithCancelCause(context.WithoutCancel(ctx))
	// Starting may take long: a machine that is far away, a binary to place.
	bound := context.AfterFunc(ctx, func() { end(context.Cause(ctx)) })
	stream, err := t.Start(life, "host", "serve", "--state-dir", opts.StateDir)
	bound()
	if err != nil {
		end(nil)
		return nil, i18n.Errorf("reach %s: %w", opts.Host, err)
	}
	c := &Client{
		host: opts.Host, transport: t, opts: opts, stream: stream, end: func() { end(nil) },
		broken: make(chan struct{}), boxes: map[int64]chan Progress{},
	}
	l := newLines(stream, stream)
	l.take = c.takeProgress
	c.rpc = jrpc2.NewClient(l, &jrpc2.ClientOptions{OnStop: func(_ *jrpc2.Client, err error) {
		c.mu.Lock()
		c.cause = err
		c.mu.Unlock()
		close(c.broken)
	}})
	if err := c.greet(ctx); err != nil {
		return nil, errors.Join(i18n.Errorf("greet %s: %w", opts.Host, err), c.Close())
	}
	go c.beat(orDefault(opts.Heartbeat, heartbeat))
	return c, nil
}

// greet compares versions from both sides: an older host may not refuse us.
func (c *Client) greet(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, orDefault(c.opts.HelloTimeout, 30*time.Second))
	defer cancel()
	if err := c.Call(ctx, methodHello, helloParams{Protocol: Protocol, Version: c.opts.Version, Silence: orDefault(c.opts.Silence, silence)}, &c.hello, nil); err != nil {
		return err
	}
	return sameVersion(c.hello.Protocol, c.hello.Version, c.opts.Version)
}

// Host gives the name under which errors speak of this machine.
func (c *Client) Host() string { return c.host }

// Hello gives what the host introduced itself with.
func (c *Client) Hello() Hello { return c.hello }

// Broken is closed when the connection has ended, for whatever reason.
func (c *Client) Broken() <-chan struct{} { return c.broken }

// Close ends the connection: the host cancels what still runs there, waits for
// it and frees the lock. Calls that are pending fail with ErrDisconnected.
func (c *Client) Close() error {
	err := c.stream.Close() // first: it frees writes that block jrpc2
	_ = c.rpc.Close()       // gives the reason why reading ended
	c.end()
	return err
}
