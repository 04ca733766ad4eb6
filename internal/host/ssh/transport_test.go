package ssh

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

const time10 = 10 * time.Second

// listen accepts connections and passes them to serve. If serve is nil, they are left idle.
func listen(t *testing.T, serve func(net.Conn)) sshconfig.Endpoint {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			defer c.Close() // keep it referenced until the end, or the garbage collector would close it
			if serve != nil {
				go serve(c)
			}
		}
	}()
	a := l.Addr().(*net.TCPAddr)
	return sshconfig.Endpoint{Host: a.IP.String(), Port: a.Port}
}

func TestUnresponsiveHosts(t *testing.T) {
	t.Parallel()
	closed := sshconfig.Endpoint{Host: "127.0.0.1", Port: ports.Free(t)}
	say := func(text string, end bool) func(net.Conn) {
		return func(c net.Conn) {
			_, _ = io.WriteString(c, text)
			if end {
				_ = c.Close()
			}
		}
	}
	for name, c := range map[string]struct {
		to   sshconfig.Endpoint
		want string
	}{
		"refuses":                   {closed, "connection refused"},
		"hangs after accept":        {listen(t, nil), "did not complete the SSH handshake within 300ms"},
		"half a version":            {listen(t, say("SSH-2.0-Op", false)), "did not complete the SSH handshake within 300ms"},
		"half a version, then ends": {listen(t, say("SSH-2.0-Op", true)), "during the SSH handshake"},
		"a version, then ends":      {listen(t, say("SSH-2.0-OpenSSH_9.2\r\n", true)), "handshake"},
		"half a packet":             {listen(t, say("SSH-2.0-OpenSSH_9.2\r\n\x00\x00\x01", false)), "did not complete the SSH handshake within 300ms"},
		"speaks HTTP":               {listen(t, say("HTTP/1.1 400 Bad Request\r\n\r\n", true)), "handshake"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			limit := wait.StallLimit
			if strings.HasSuffix(c.want, "within 300ms") { // in the other cases it must not expire first
				limit = 300 * time.Millisecond
			}
			m := newTransport(t, Options{Name: "cp-1", Route: sshconfig.Route{Address: c.to}, KnownHosts: []string{"/no/such/file"}, Limits: Limits{Connect: limit}})
			_, err := m.Start(t.Context(), "host", "digest")
			checkError(t, name, err, nil, "cp-1", c.want)
		})
	}
}

func TestIntegrationSilentHostIsDetected(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	// Travels also counts the bytes that other tests compress if they share the Binary.
	o.Binary = ThisBinary()
	o.Limits.Alive = 2 * time.Second // a busy host can pause a process for half a second
	m := newTransport(t, o)
	c := dial(t, m, t.TempDir())
	time.Sleep(time.Second)
	before, _ := m.Travels()
	time.Sleep(1500 * time.Millisecond) // an idle connection is not a dead one
	if after, _ := m.Travels(); after != before {
		t.Errorf("keepalives count as %d bytes of progress", after-before)
	}
	if err := c.Call(t.Context(), "echo", nil, nil, nil); err != nil {
		t.Fatal(err)
	}
	s.Freeze(t)
	err := c.Call(t.Context(), "echo", nil, nil, nil)
	checkError(t, "a call to a frozen host", err, transport.ErrDisconnected, "stopped responding")
	if !errors.Is(err, ErrDead) {
		t.Errorf("%v is not ErrDead", err)
	}
	_ = c.Close()
	dial(t, m, t.TempDir()) // the next connection is a new one
	if n := m.Stats().Connections; n != 2 {
		t.Errorf("%d connections, want 2", n)
	}
}

func TestIntegrationDisconnectDuringCall(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	m := newTransport(t, optionsFor(s, t.TempDir()))
	dir := t.TempDir()
	c := dial(t, m, dir)
	if err := c.Lock(t.Context(), transport.NewOwner("one")); err != nil {
		t.Fatal(err)
	}
	block := map[string]any{"Stopped": dir + "/stopped", "Linger": 0}
	err := c.Call(t.Context(), "block", block, nil, func(transport.Progress) { s.KillSessions(t) })
	checkError(t, "a call whose connection is cut", err, transport.ErrDisconnected)
	if err := c.Close(); err != nil {
		t.Errorf("close after the break: %v", err)
	}
	next := dial(t, m, dir)
	// The host has stopped its work and released the lock by itself.
	for last := range wait.Attempts() {
		err := next.Lock(t.Context(), transport.NewOwner("two"))
		if err == nil {
			break
		}
		if last {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat(dir + "/stopped"); err != nil {
		t.Errorf("the work did not stop: %v", err)
	}
}

func TestIntegrationBulkTransferResumesAfterDisconnect(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	dir := t.TempDir()
	m := newTransport(t, optionsFor(s, dir))
	c := dial(t, m, dir)
	const size = 24 << 20
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(i*i>>7) ^ byte(i>>11)
	}
	if err := os.WriteFile(dir+"/src", data, 0o600); err != nil {
		t.Fatal(err)
	}
	cut := false
	err := c.Put(t.Context(), dir+"/src", dir+"/dst", func(p transport.Progress) {
		if p.Done > size/2 && !cut {
			cut = true
			s.KillSessions(t)
		}
	})
	checkError(t, "a transfer that is cut", err, transport.ErrDisconnected)
	if _, err := os.Stat(dir + "/dst"); err == nil {
		t.Fatal("a partial file exists under its final name")
	}
	first := int64(-1)
	err = dial(t, m, dir).Put(t.Context(), dir+"/src", dir+"/dst", func(p transport.Progress) {
		if first < 0 && p.Done > 0 {
			first = p.Done
		}
	})
	if err != nil || first < 1<<20 {
		t.Errorf("the second attempt: %v, it began at byte %d", err, first)
	}
	if got, err := os.ReadFile(dir + "/dst"); err != nil || string(got) != string(data) {
		t.Errorf("%d bytes that differ, %v", len(got), err)
	}
}

func TestIntegrationJumpHosts(t *testing.T) {
	t.Parallel()
	last := sshtest.Start(t)
	first, second := sshtest.Start(t), sshtest.Start(t)
	known := filepath.Join(t.TempDir(), "known_hosts")
	o := optionsFor(last, t.TempDir())
	o.KnownHosts = []string{known}
	o.Limits.Alive = 2 * time.Second
	for _, s := range []*sshtest.Server{first, second} {
		o.Jump = append(o.Jump, sshconfig.Endpoint{User: s.User, Host: s.Host, Port: s.Port})
		o.Identities = append(o.Identities, s.Identity)
	}
	m := newTransport(t, o)
	// All three host keys are confirmed, each through the preceding hops.
	var seen []string
	if _, err := m.Accept(t.Context(), func(e *HostKeyError) (bool, error) { seen = append(seen, e.Address); return true, nil }); err != nil {
		t.Fatal(err)
	}
	if len(seen) != 3 || seen[0] != first.Address() || seen[1] != second.Address() || seen[2] != last.Address() {
		t.Errorf("asked for %v", seen)
	}
	c := dial(t, m, t.TempDir())
	if err := c.Call(t.Context(), "echo", nil, nil, nil); err != nil {
		t.Error(err)
	}
	first.Freeze(t) // the jump host hangs, not the destination
	checkError(t, "a call through a frozen jump host", c.Call(t.Context(), "echo", nil, nil, nil), ErrDead)

	o.Jump = o.Jump[:1]
	closed := sshtest.Start(t, "AllowTcpForwarding no")
	closed.Authorize(t, last.HostKey)
	o.Jump = []sshconfig.Endpoint{{User: closed.User, Host: closed.Host, Port: closed.Port}}
	o.KnownHosts = append(o.KnownHosts, closed.KnownHosts)
	checkError(t, "the wrong key for a jump host", start(t, newTransport(t, o)), ErrAuth, closed.Address())
	o.Identities = append(o.Identities, closed.Identity)
	authorize(t, closed)
	checkError(t, "no forwarding", start(t, newTransport(t, o)), nil, "AllowTcpForwarding")
}

// authorize authorizes a server's own identity again.
func authorize(t *testing.T, s *sshtest.Server) {
	t.Helper()
	keys := &Keys{}
	o := keys.offer([]string{s.Identity}, true, nil)
	s.Authorize(t, o.signers[0].PublicKey())
}

// If a host allows only one session per connection, more connections are opened.
func TestIntegrationOneSessionPerConnection(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t, "MaxSessions 1")
	o := optionsFor(s, t.TempDir())
	o.Limits.Grace, o.Limits.Linger = 200*time.Millisecond, 100*time.Millisecond
	m := newTransport(t, o)
	dir := t.TempDir()
	c := dial(t, m, dir)
	if err := os.WriteFile(dir+"/a", []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.Put(t.Context(), dir+"/a", dir+"/b", nil); err != nil {
		t.Error(err)
	}
	if err := c.Call(t.Context(), "echo", nil, nil, nil); err != nil {
		t.Error(err)
	}
	if err := m.Remove(t.Context()); err != nil {
		t.Error(err)
	}
	sshtest.Stop(t, c.Hello().PID)
	checkError(t, "close", c.Close(), nil, "was killed")
	if n := m.Stats().Connections; n < 2 {
		t.Errorf("%d connections", n)
	}
	none := sshtest.Start(t, "MaxSessions 0")
	checkError(t, "no session at all", start(t, newTransport(t, optionsFor(none, dir))), nil, "increase MaxSessions")
}

func TestIntegrationFrozenSessionIsKilled(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	o.Limits.Grace = 200 * time.Millisecond
	m := newTransport(t, o)
	c, other := dial(t, m, t.TempDir()), dial(t, m, t.TempDir())
	pid := c.Hello().PID
	sshtest.Stop(t, pid)
	checkError(t, "close", c.Close(), nil, "killed", strconv.Itoa(pid))
	if !sshtest.Gone(pid) {
		t.Error("the frozen process is still there")
	}
	if err := other.Call(t.Context(), "echo", nil, nil, nil); err != nil {
		t.Errorf("another session of the connection: %v", err)
	}
}

func TestIntegrationIdleConnectionIsClosed(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	o.Limits.Linger = 50 * time.Millisecond
	m := newTransport(t, o)
	if err := dial(t, m, t.TempDir()).Close(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the connection to close", func() bool { return len(s.Sessions()) == 0 })
}

func TestIntegrationSudo(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("sudo"); err != nil {
		t.Skip("sudo is not installed")
	}
	if out, err := exec.Command("sudo", "-n", "true").CombinedOutput(); err != nil {
		t.Skipf("sudo wants a password: %s", out)
	}
	s := sshtest.Start(t)
	dir := t.TempDir()
	o := optionsFor(s, dir)
	o.Sudo = true
	o.Limits.Grace = 300 * time.Millisecond
	m := newTransport(t, o)
	c := dial(t, m, dir)
	if err := os.WriteFile(dir+"/src", []byte("with sudo"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.Put(t.Context(), dir+"/src", dir+"/d st'\"$(x)", nil); err != nil {
		t.Error(err)
	}
	if b, err := os.ReadFile(dir + "/d st'\"$(x)"); string(b) != "with sudo" {
		t.Errorf("%q, %v", b, err)
	}
	pid := c.Hello().PID
	sshtest.Stop(t, pid)
	checkError(t, "close", c.Close(), nil, "killed")
	wait.For(t, "the process to end", func() bool { return sshtest.Gone(pid) })
}

// sudo asks for a password, refuses the user, or is not installed.
func TestIntegrationSudoFailures(t *testing.T) {
	t.Parallel()
	for said, program := range map[string]string{
		"sudo: a password is required":    "#!/bin/sh\necho 'sudo: a password is required' >&2\nexit 1\n",
		"sudo: you must have a tty":       "#!/bin/sh\necho 'sudo: you must have a tty' >&2\nexit 1\n",
		"not found":                       "",
		"root is not in the sudoers file": "#!/bin/sh\necho 'sudo: root is not in the sudoers file' >&2\nexit 1\n",
	} {
		dir := t.TempDir()
		if program != "" {
			if err := os.WriteFile(dir+"/sudo", []byte(program), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink("/bin/sh", dir+"/sh"); err != nil {
			t.Fatal(err)
		}
		s := sshtest.Start(t, "SetEnv PATH="+dir)
		o := optionsFor(s, t.TempDir())
		o.Sudo = true
		checkError(t, said, start(t, newTransport(t, o)), ErrSudo, said, "NOPASSWD", "log in as root")
	}
}

func TestIntegrationLoginShellOutputIsSkipped(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t, `ForceCommand echo "Welcome aboard"; printf "no line break: "; sh -c "$SSH_ORIGINAL_COMMAND"`)
	m := newTransport(t, optionsFor(s, t.TempDir()))
	c := dial(t, m, t.TempDir())
	if err := c.Call(t.Context(), "echo", nil, nil, nil); err != nil {
		t.Error(err)
	}
	shut := sshtest.Start(t, `ForceCommand echo "This account is closed"; exit 1`)
	checkError(t, "an account without a shell", start(t, newTransport(t, optionsFor(shut, t.TempDir()))), ErrUpload, "This account is closed")
	endless := sshtest.Start(t, `ForceCommand yes`)
	o := optionsFor(endless, t.TempDir())
	o.Limits.Grace = 100 * time.Millisecond
	checkError(t, "an endless greeting", start(t, newTransport(t, o)), ErrUpload, "prints too much output")
}

// cuttingProxy starts a proxy to a server that disconnects after forwarding limit bytes to it.
func cuttingProxy(t *testing.T, s *sshtest.Server, limit int64) (sshconfig.Endpoint, string) {
	t.Helper()
	var left atomic.Int64
	left.Store(limit)
	a := listen(t, func(c net.Conn) {
		defer c.Close()
		there, err := net.Dial("tcp", s.Address())
		if err != nil {
			return
		}
		defer there.Close()
		go func() { _, _ = io.Copy(c, there); c.Close() }()
		buf := make([]byte, 16<<10)
		for {
			n, err := c.Read(buf)
			if err != nil || left.Add(-int64(n)) < 0 {
				time.Sleep(100 * time.Millisecond) // let the server process what it has received
				return
			}
			if _, err := there.Write(buf[:n]); err != nil {
				return
			}
		}
	})
	a.User = s.User
	known := filepath.Join(t.TempDir(), "known_hosts")
	if err := os.WriteFile(known, []byte(knownhosts.Line([]string{a.HostPort()}, s.HostKey)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return a, known
}
