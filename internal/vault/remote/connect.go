package remote

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

const (
	// headStart is how long a host may take to connect before the next one is tried too.
	headStart = 500 * time.Millisecond
	// greetingTimeout is how long a started session may take to greet.
	greetingTimeout = 30 * time.Second
)

// link is the result of connecting to a host.
type link struct {
	host   string
	client *http.ClientConn
	err    error
}

// connection is one attempt to connect, which concurrent requests share.
type connection struct {
	link  // set before ready is closed
	ready chan struct{}
	close context.CancelFunc
}

func (c *connection) broken() bool {
	select {
	case <-c.ready:
		return c.err != nil || c.client.Err() != nil
	default:
		return false
	}
}

// connect returns the current connection, or makes a new one. The attempt outlives ctx, so that a
// request with a short timeout neither fails the others nor interrupts an upload of the binary.
func (t *Target) connect(ctx context.Context) (link, error) {
	if ctx.Err() != nil {
		return link{}, context.Cause(ctx)
	}
	t.mu.Lock()
	c := t.current
	if c == nil || c.broken() {
		if c != nil {
			c.close()
		}
		lifetime, cancel := context.WithCancel(context.WithoutCancel(ctx))
		c = &connection{ready: make(chan struct{}), close: cancel}
		t.current = c
		go func() {
			defer close(c.ready)
			c.link = t.dialAny(lifetime)
		}()
	}
	t.mu.Unlock()
	select {
	case <-c.ready:
		return c.link, c.err
	case <-ctx.Done():
		return link{}, context.Cause(ctx)
	}
}

// Close ends the session, if there is one.
func (t *Target) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current != nil {
		t.current.close()
		t.current = nil
	}
	return nil
}

// dialAny connects to the first host that responds, and abandons the others.
func (t *Target) dialAny(ctx context.Context) link {
	results, abandon := make(chan link, len(t.hosts)), map[string]context.CancelFunc{}
	defer func() {
		for _, cancel := range abandon {
			cancel()
		}
	}()
	var failed []error
	for next := 0; len(failed) < len(t.hosts); next++ {
		if next < len(t.hosts) {
			h := t.hosts[next]
			ctx, cancel := context.WithCancel(ctx)
			abandon[h.Name] = cancel
			go func() {
				client, err := dial(ctx, cancel, h, t.root)
				results <- link{h.Name, client, err}
			}()
		}
		select {
		case l := <-results:
			if l.err == nil {
				delete(abandon, l.host)
				return l
			}
			failed = append(failed, l.err)
		case <-time.After(headStart):
		}
	}
	return link{err: errors.Join(failed...)}
}

// dial starts the server on a host. The session lasts as long as ctx, which end cancels.
func dial(ctx context.Context, end func(), h cluster.Host, root string) (*http.ClientConn, error) {
	s, err := startSession(ctx, h, "host", "vault", root)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = s.Close() })
	defer time.AfterFunc(greetingTimeout, end).Stop()
	got := make([]byte, len(greeting))
	if n, _ := io.ReadFull(s, got); string(got) != greeting {
		_ = s.Close() // waits for the rest of its error output
		return nil, i18n.Errorf("host %s did not start serving %s; its output: %q", h.Name, root, string(got[:n])+s.Stderr())
	}
	web := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return asConn(s, end), nil }}
	web.Protocols, web.HTTP2 = http2Settings()
	return web.NewClientConn(ctx, "http", "vault:80") // the address is not used
}
