package ssh

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// traffic counts the bytes of all connections to a host.
type traffic struct {
	sent, received atomic.Int64
	useful         atomic.Int64 // both, without keepalives
	answered       atomic.Bool  // the host itself has sent data, not only a jump host
}

// countingConn counts the bytes on a connection and records when it last received data.
type countingConn struct {
	net.Conn
	traffic       *traffic
	lastReceived  atomic.Int64 // Unix time in nanoseconds
	spoke         atomic.Bool
	isDestination bool
	// The next write and the next read are a keepalive and its reply.
	skipWrite, skipRead atomic.Bool
}

func (c *countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.traffic.received.Add(int64(n))
	if !c.skipRead.Swap(false) {
		c.traffic.useful.Add(int64(n))
	}
	if n > 0 {
		c.spoke.Store(true)
		c.traffic.answered.CompareAndSwap(false, c.isDestination)
		c.lastReceived.Store(time.Now().UnixNano())
	}
	return n, err
}

func (c *countingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.traffic.sent.Add(int64(n))
	if !c.skipWrite.Swap(false) {
		c.traffic.useful.Add(int64(n))
	}
	return n, err
}

func (c *countingConn) silence() time.Duration {
	return time.Since(time.Unix(0, c.lastReceived.Load()))
}

// conn is one SSH connection, together with the connections to its jump hosts.
type conn struct {
	client   *ssh.Client
	wire     *countingConn
	firstHop net.Conn    // closing it unblocks every hop
	hops     []io.Closer // the client of each hop, nearest first
	banner   *transport.Tail
	done     chan struct{} // closed when the connection has ended
	// sudoPassword is empty if sudo needs none. It is set before the connection is shared.
	sudoPassword string

	mu        sync.Mutex
	endReason error // why the connection ended, if known
}

// Dial connects to the host for another protocol, such as SFTP. The connection is kept alive, and
// closing the client also disconnects from the jump hosts.
func (o Options) Dial(ctx context.Context) (*ssh.Client, error) {
	c, err := o.dial(ctx, &traffic{})
	if err != nil {
		return nil, err
	}
	return c.client, nil
}

// dialBuiltIn connects with the built-in client. If the ProxyCommand for a plain address fails, it tries
// the address itself: the proxy may be part of the outage, and the host key is verified either way.
func (o Options) dialBuiltIn(ctx context.Context, t *traffic) (*conn, error) {
	hops := append(slices.Clone(o.Jump), o.Address)
	c, proxyErr := o.dialHops(ctx, hops, t)
	if !errors.Is(proxyErr, errProxy) || !hops[0].Literal {
		return c, proxyErr
	}
	hops[0].ProxyCommand = ""
	c, err := o.dialHops(ctx, hops, t)
	if err != nil {
		return nil, i18n.Errorf("%w; without it: %w", proxyErr, err)
	}
	return c, nil
}

// dialHops connects to the last hop through the others.
func (o Options) dialHops(ctx context.Context, hops []sshconfig.Endpoint, t *traffic) (*conn, error) {
	c := &conn{banner: &transport.Tail{}, done: make(chan struct{})}
	var previous *ssh.Client
	for i, hop := range hops {
		raw, err := o.dialHop(ctx, previous, hop)
		if err != nil {
			c.closeAll()
			return nil, o.WithIgnored(err)
		}
		if c.firstHop == nil {
			c.firstHop = raw
		}
		c.wire = &countingConn{Conn: raw, traffic: t, isDestination: i == len(hops)-1}
		c.wire.lastReceived.Store(time.Now().UnixNano())
		if previous, err = o.handshake(ctx, c.wire, o.forHop(hop), c.banner); err != nil {
			err = c.explainProxy(hop.HostPort(), err)
			c.closeAll()
			return nil, o.WithIgnored(err)
		}
		c.hops = append(c.hops, previous)
	}
	c.client = previous
	go c.awaitEnd(o.Address.HostPort())
	go c.keepAlive(cmp.Or(o.Limits.Alive, 15*time.Second))
	return c, nil
}

// awaitEnd cleans up when the connection ends.
func (c *conn) awaitEnd(address string) {
	defer close(c.done)
	c.setEndReason(i18n.Errorf("the connection to %s ended: %w", address, c.client.Wait()))
	c.closeAll()
}

// closeAll closes every hop. It closes the TCP connection to the nearest one first, because a close
// message sent through that hop could block forever.
func (c *conn) closeAll() {
	if c.firstHop != nil {
		_ = c.firstHop.Close()
	}
	for i := len(c.hops) - 1; i >= 0; i-- {
		_ = c.hops[i].Close()
	}
}

// dialHop opens a TCP connection to an address, through the previous jump host if there is one.
func (o Options) dialHop(ctx context.Context, jumpHost *ssh.Client, to sshconfig.Endpoint) (net.Conn, error) {
	if to.ProxyCommand != "" {
		return startProxy(to.ProxyCommand)
	}
	limit := o.Limits.connectTimeout()
	ctx, cancel := context.WithTimeoutCause(ctx, limit, i18n.Errorf("no answer within %s", limit))
	defer cancel()
	dial := new(net.Dialer).DialContext
	if jumpHost != nil {
		dial = jumpHost.DialContext
	}
	raw, err := dial(ctx, "tcp", to.HostPort())
	if err == nil {
		return raw, nil
	}
	err = cmp.Or(context.Cause(ctx), err)
	if jumpHost == nil {
		return nil, i18n.Errorf("connect to %s: %w", to.HostPort(), err)
	}
	err = i18n.Errorf("connect to %s through %s: %w", to.HostPort(), jumpHost.RemoteAddr(), err)
	if strings.Contains(err.Error(), "administratively prohibited") {
		err = withHint(err, "set AllowTcpForwarding to yes (or local) in sshd_config on the jump host")
	}
	return nil, err
}

// handshake verifies the host key and authenticates the user.
func (o Options) handshake(ctx context.Context, raw *countingConn, to sshconfig.Endpoint, banner *transport.Tail) (*ssh.Client, error) {
	checker, err := newHostKeyChecker(cmp.Or(o.AcceptArgs, o.Name), to.HostPort(), to.KnownHosts)
	if err != nil {
		return nil, err
	}
	knownAs := to.HostPort()
	if to.HostKeyAlias != "" {
		knownAs = net.JoinHostPort(to.HostKeyAlias, "22") // ssh records an alias without a port
	}
	limit := cmp.Or(o.Limits.Handshake, o.Limits.connectTimeout())
	if to.ProxyCommand != "" {
		limit *= 3 // the command has yet to connect, and may log in somewhere first
	}
	timeout := newPausableTimer(limit, func() { _ = raw.Close() })
	defer timeout.stop()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	keys := o.Keys.offer(to.Identities, to.IdentitiesOnly, timeout.pause)
	defer keys.close()
	auth := []ssh.AuthMethod{ssh.PublicKeys(keys.signers...)}
	trial := passwordTrial{keys: o.Keys, account: account{user: to.User, address: to.HostPort(), worker: o.Worker && raw.isDestination}, share: raw.isDestination}
	login := passwordLogin{passwordTrial: trial, pause: timeout.pause}
	defer login.end()
	if !o.keysOnly && !o.ForcedCommand && !o.Keys.Unattended {
		auth = append(auth, login.methods()...)
	}
	nc, channels, requests, err := ssh.NewClientConn(raw, knownAs, &ssh.ClientConfig{
		User: to.User, HostKeyCallback: checker.callback, HostKeyAlgorithms: checker.hosts.Algorithms(knownAs),
		Auth:           auth,
		BannerCallback: func(text string) error { _, _ = banner.Write([]byte(text)); return nil },
		ClientVersion:  "SSH-2.0-Salvor",
	})
	switch {
	case err == nil:
		login.record(true)
		return ssh.NewClient(nc, channels, requests), nil
	case checker.refused != nil:
		return nil, checker.refused
	case ctx.Err() != nil:
		return nil, i18n.Errorf("connect to %s: %w", to.HostPort(), context.Cause(ctx))
	case timeout.hasFired():
		return nil, i18n.Errorf("connect to %s: the host accepted the connection, but did not complete the SSH handshake within %s", to.HostPort(), limit)
	case login.err != nil, isRefusedLogin(err):
		login.rejectSent()
		return nil, o.authError(to, keys, banner, cmp.Or(login.err, err))
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return nil, i18n.Errorf("connect to %s: the host closed the connection during the SSH handshake: %w", to.HostPort(), err)
	}
	return nil, i18n.Errorf("connect to %s: %w", to.HostPort(), err)
}

// isRefusedLogin recognizes the errors of package ssh, which have no types. Message 51 is the refusal
// of a host that offers keyboard-interactive but has no questions.
func isRefusedLogin(err error) bool {
	return mentions(err, "unable to authenticate", "Too many authentication failures", "unexpected message type 51")
}

func (o Options) authError(to sshconfig.Endpoint, keys offer, banner *transport.Tail, err error) error {
	offered := i18n.Join(keys.notes, "; ")
	if len(keys.notes) == 0 {
		offered = i18n.Textf("none (no SSH agent and no key file)")
	}
	err = i18n.Errorf("%w: user %s at %s; keys: %s; %w", ErrAuth, to.User, to.HostPort(), offered, err)
	if b := banner.String(); b != "" {
		err = i18n.Errorf("%w; server banner: %q", err, b)
	}
	if o.Keys.Unattended {
		return err // the hint names the fields of a host
	}
	return withHint(err, "set the user in address and the key in identities, or add the key to that user's authorized_keys")
}

// keepAlive closes the connection if the host sends nothing for about limit. Any data counts as a
// sign of life, so a slow link that is busy with bulk data is not mistaken for a dead one.
func (c *conn) keepAlive(limit time.Duration) {
	tick := time.NewTicker(limit / 15)
	defer tick.Stop()
	var asking atomic.Bool
	for {
		select {
		case <-c.done:
			return
		case <-tick.C:
		}
		silence := c.wire.silence()
		switch {
		case silence > limit*14/15:
			c.setEndReason(i18n.Errorf("%w: nothing received for %s", ErrDead, silence.Round(100*time.Millisecond)))
			c.closeAll()
			return
		case silence > limit/4 && asking.CompareAndSwap(false, true): // ask for a sign of life, one request at a time
			go func() { // the request can block on a dead connection
				defer asking.Store(false)
				c.wire.skipWrite.Store(true)
				c.wire.skipRead.Store(true)
				_, _, _ = c.client.SendRequest("keepalive@openssh.com", true, nil)
			}()
		}
	}
}

// setEndReason records why the connection ended. The first reason wins.
func (c *conn) setEndReason(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endReason == nil {
		c.endReason = why
	}
}

func (c *conn) endError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endReason
}

func (c *conn) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return c.endError() != nil
	}
}

// close ends the connection and all of its sessions.
func (c *conn) close() {
	c.setEndReason(i18n.Errorf("the connection was closed"))
	c.closeAll()
	<-c.done
}
