package ssh

import (
	"cmp"
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// Transport connects to one host over SSH. It is safe for concurrent use.
type Transport struct {
	opts      Options
	traffic   traffic
	setupLock chan struct{} // held while connecting and uploading the binary
	uploading atomic.Bool
	// nodeBinary replaces opts.Binary once the host has reported another platform.
	nodeBinary atomic.Pointer[Binary]

	mu      sync.Mutex
	current *conn                // the connection for the next session
	conns   map[*conn]*connUsage // all open connections, including those that accept no more sessions
	stats   Stats
}

type connUsage struct {
	sessions int
	idle     *time.Timer
	path     string // the binary's path, once it has been verified on this connection
	verified time.Time
}

// reverifyAfter is how long a connection relies on a binary that none of its sessions runs. It is half
// the time for which the uploads of other versions keep that binary; see pruneFunctions.
const reverifyAfter = 30 * time.Minute

var _ transport.Transport = (*Transport)(nil)

// New returns a Transport for a host. It does not connect yet.
func New(o Options) (*Transport, error) {
	if o.Name == "" {
		o.Name = o.Address.HostPort()
	}
	if o.Keys == nil {
		o.Keys = &Keys{}
	}
	if o.Address.Host == "" || len(o.forHop(o.Address).KnownHosts) == 0 {
		return nil, i18n.Errorf("configure SSH: an address and a known_hosts file are required")
	}
	return &Transport{opts: o, setupLock: make(chan struct{}, 1), conns: map[*conn]*connUsage{}}, nil
}

// String returns the host's name.
func (t *Transport) String() string { return t.opts.Name }

func (t *Transport) binary() *Binary { return cmp.Or(t.nodeBinary.Load(), t.opts.Binary) }

// Start runs salvor on the host. It first connects and uploads the binary if necessary. ctx also
// applies to those steps.
func (t *Transport) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	defer timelimit.Excuse(ctx, t.Travels)()
	if b := t.binary(); b != nil && !t.opts.ForcedCommand {
		go func() { _, _, _ = b.digest() }() // during the SSH handshake; runOrUpload reports any error
	}
	for first := true; ; first = false {
		c, err := t.connect(ctx)
		if err != nil {
			return nil, i18n.Errorf("%s: %w", t, err)
		}
		path, running, err := t.ensureBinary(ctx, c, args)
		<-t.setupLock
		if err != nil {
			t.release(c)
			return nil, i18n.Errorf("%s: %w", t, err)
		}
		if running != nil {
			t.release(c)
			return running, nil
		}
		s, err := t.startSession(ctx, c, append([]string{path}, args...))
		if first && isSessionLimit(err) { // retry once on a new connection
			t.retire(c)
			continue
		}
		if err != nil {
			return nil, i18n.Errorf("%s: start a session: %w", t, err)
		}
		return s, nil
	}
}

// startSession runs a command on a connection that the caller has acquired.
func (t *Transport) startSession(ctx context.Context, c *conn, args []string) (*stream, error) {
	release := sync.OnceFunc(func() { t.release(c) })
	s, err := c.start(ctx, t.opts, c.asRoot(t.opts, args...), release)
	if err != nil {
		release()
		return nil, err
	}
	t.makeKillable(ctx, s)
	return s, nil
}

// makeKillable lets s.Close kill a command that does not stop, even after ctx has ended.
func (t *Transport) makeKillable(ctx context.Context, s *stream) {
	killer := func(pid int64) error { return t.kill(context.WithoutCancel(ctx), pid) }
	s.killer.Store(&killer)
}

// retire makes the next session use a new connection.
func (t *Transport) retire(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current == c {
		t.current = nil
	}
}

// kill kills a process group, possibly over another connection.
func (t *Transport) kill(ctx context.Context, pid int64) error {
	ctx, cancel := context.WithTimeout(ctx, t.opts.Limits.connectTimeout())
	defer cancel()
	return t.runCommand(ctx, []string{"/bin/sh", "-c", `kill -s KILL -- "-$1"`, "sh", strconv.FormatInt(pid, 10)})
}

// runCommand runs a command that has no input or output, and waits for it to exit.
func (t *Transport) runCommand(ctx context.Context, args []string) error {
	for first := true; ; first = false {
		c, err := t.connect(ctx)
		if err != nil {
			return err
		}
		<-t.setupLock // nothing is uploaded, so release the lock that connect took
		s, err := t.startSession(ctx, c, args)
		if first && isSessionLimit(err) { // retry once on a new connection
			t.retire(c)
			continue
		}
		if err != nil {
			return err
		}
		s.closeStdin()
		err = s.Wait()
		_ = s.Close()
		return t.opts.withStderr(err, s.Stderr())
	}
}

// ensureBinary verifies or installs the binary once per connection, and returns its path. If the
// session that verified it is now running args, it also returns that session. t.setupLock must be held.
func (t *Transport) ensureBinary(ctx context.Context, c *conn, args []string) (string, *commandStream, error) {
	t.mu.Lock()
	usage := cmp.Or(t.conns[c], &connUsage{}) // Close may have dropped the connection
	path := usage.path
	if usage.sessions == 1 && time.Since(usage.verified) > reverifyAfter {
		path = ""
	}
	t.mu.Unlock()
	if path != "" || t.opts.ForcedCommand {
		return path, nil, nil
	}
	began := time.Now()
	t.uploading.Store(true)
	defer t.uploading.Store(false)
	running, uploaded, err := t.runOrUpload(ctx, c, args)
	if err != nil {
		return "", nil, err
	}
	uploaded.Took = time.Since(began)
	t.mu.Lock()
	t.stats.Upload, usage.path, usage.verified = uploaded, uploaded.Path, time.Now()
	t.mu.Unlock()
	if (uploaded.Sent > 0 || uploaded.Replaced) && t.opts.Uploaded != nil {
		t.opts.Uploaded(t.opts.Name, uploaded)
	}
	return uploaded.Path, running, nil
}

// connect acquires the current connection, or dials a new one. On success, the caller holds
// t.setupLock and must release it.
func (t *Transport) connect(ctx context.Context) (*conn, error) {
	select {
	case t.setupLock <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if c := t.acquire(); c != nil {
		return c, nil
	}
	began := time.Now()
	c, err := t.opts.dial(ctx, &t.traffic)
	if err == nil && t.opts.Sudo && !t.opts.ForcedCommand {
		if err = c.prepareSudo(ctx, t.opts); err != nil {
			c.close()
		}
	}
	if err != nil {
		<-t.setupLock
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current, t.conns[c] = c, &connUsage{sessions: 1}
	t.stats.Connections++
	t.stats.Connect = time.Since(began)
	return c, nil
}

// acquire returns the current connection and counts one more session, or nil if it has ended.
func (t *Transport) acquire() *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.current
	if c == nil || c.ended() || t.conns[c] == nil {
		t.current = nil
		delete(t.conns, c)
		return nil
	}
	u := t.conns[c]
	if u.idle != nil {
		u.idle.Stop()
		u.idle = nil
	}
	u.sessions++
	return c
}

// hold counts one more session on a connection that the caller has acquired. The returned function
// ends that session, and may be called more than once.
func (t *Transport) hold(c *conn) (release func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.conns[c]; u != nil {
		u.sessions++
	}
	return sync.OnceFunc(func() { t.release(c) })
}

// release ends one session. After the last one, the connection stays open for Limits.Linger.
func (t *Transport) release(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := t.conns[c]
	if u == nil {
		return
	}
	u.sessions--
	if u.sessions > 0 {
		return
	}
	u.idle = time.AfterFunc(cmp.Or(t.opts.Limits.Linger, 5*time.Second), func() {
		t.mu.Lock()
		unused := t.conns[c] == u && u.sessions == 0
		if unused {
			t.drop(c)
		}
		t.mu.Unlock()
		if unused {
			c.close()
		}
	})
}

// drop forgets a connection. t.mu must be held.
func (t *Transport) drop(c *conn) {
	if u := t.conns[c]; u != nil && u.idle != nil {
		u.idle.Stop()
	}
	delete(t.conns, c)
	if t.current == c {
		t.current = nil
	}
}

// Close ends the connection and all of its sessions. The transport can be used again.
func (t *Transport) Close() error {
	t.mu.Lock()
	var all []*conn
	for c := range t.conns {
		all = append(all, c)
		t.drop(c)
	}
	t.mu.Unlock()
	for _, c := range all {
		c.close()
	}
	return nil
}

// Spoke reports whether any data has ever arrived from the host, or from a jump host.
func (t *Transport) Spoke() bool { return t.traffic.received.Load() > 0 }

// Answered is like Spoke, but does not count jump hosts.
func (t *Transport) Answered() bool { return t.traffic.answered.Load() }

// Travels returns how many bytes have been compressed or transferred, and reports whether
// the binary is being uploaded. A prompt counts as an upload that makes progress, because neither
// is time that the host takes.
func (t *Transport) Travels() (moved int64, uploading bool) {
	moved = t.traffic.useful.Load()
	if b := t.binary(); b != nil {
		moved += b.compressed.Load()
	}
	if since := t.opts.Keys.waitingSince(); since != 0 {
		return moved + time.Now().UnixMilli() - since, true
	}
	return moved, t.uploading.Load()
}

// Stats returns the connection statistics so far.
func (t *Transport) Stats() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.stats
	s.Sent, s.Received = t.traffic.sent.Load(), t.traffic.received.Load()
	return s
}
