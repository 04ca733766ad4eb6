// Package sshtest runs a real sshd for tests. It listens on a loopback port, and keeps its
// configuration, host key and authorized keys in a temporary directory.
package sshtest

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// Server is an sshd that runs until the test ends.
type Server struct {
	// User is the user who can log in: the one who runs the test.
	User string
	// Host and Port are where it listens.
	Host string
	Port int
	// KnownHosts is a file that holds its host key.
	KnownHosts string
	// Identity is a private key file that it accepts.
	Identity string
	// HostKey is its host key.
	HostKey ssh.PublicKey
	// Dir is its temporary directory.
	Dir string

	cmd *exec.Cmd
	log *log
}

// Start starts an sshd with the given additional sshd_config lines. It skips the test if sshd is not
// installed.
func Start(t testing.TB, lines ...string) *Server {
	t.Helper()
	return start(t, nil, lines)
}

// start runs sshd through a wrapper, which must replace itself with sshd.
func start(t testing.TB, wrapper, lines []string) *Server {
	t.Helper()
	integration.RequireName(t)
	binary, err := exec.LookPath("sshd")
	if err != nil {
		binary = "/usr/sbin/sshd"
	}
	if _, err := os.Stat(binary); err != nil {
		t.Skip("sshd is not installed")
	}
	// Keep the SSH configuration of this machine's user away from the test and its child processes.
	if os.Getenv(sshconfig.Variable) == "" {
		if err := os.Setenv(sshconfig.Variable, "none"); err != nil {
			t.Fatal(err)
		}
	}
	u, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{User: u.Username, Host: "127.0.0.1", Port: ports.Free(t), Dir: t.TempDir(), log: &log{}}
	s.KnownHosts, s.Identity = filepath.Join(s.Dir, "known_hosts"), filepath.Join(s.Dir, "identity")
	s.HostKey = WriteKey(t, filepath.Join(s.Dir, "host_key"), "")
	s.Authorize(t, WriteKey(t, s.Identity, ""))
	s.write(t, "known_hosts", knownhosts.Line([]string{s.Address()}, s.HostKey)+"\n")
	config := []string{
		"Port " + strconv.Itoa(s.Port), "ListenAddress " + s.Host, "HostKey " + filepath.Join(s.Dir, "host_key"),
		"AuthorizedKeysFile " + filepath.Join(s.Dir, "authorized_keys"), "PidFile none", "StrictModes no", "UsePAM no",
		"PasswordAuthentication no", "KbdInteractiveAuthentication no", "PermitRootLogin yes", "LogLevel VERBOSE", "UseDNS no",
	}
	// sshd uses the first occurrence of each keyword. HOME is set to the temporary directory, so that
	// the user's shell startup files do not affect the test.
	lines, home := slices.Clone(lines), "SetEnv HOME="+s.Dir
	for i, l := range lines {
		if strings.HasPrefix(l, "SetEnv ") {
			lines[i], home = l+" HOME="+s.Dir, ""
		}
	}
	config = append(config, home)
	s.write(t, "sshd_config", strings.Join(append(lines, config...), "\n")+"\n")
	if os.Geteuid() == 0 { // the sshd service would create this directory
		if err := os.MkdirAll("/run/sshd", 0o755); err != nil {
			t.Fatal(err)
		}
	}
	args := append(wrapper, binary, "-D", "-e", "-f", filepath.Join(s.Dir, "sshd_config"))
	s.cmd = exec.Command(args[0], args[1:]...)
	s.cmd.Stderr = s.log
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		s.KillSessions(t)
		_ = s.cmd.Process.Kill()
		_ = s.cmd.Wait() // "signal: killed"
		if t.Failed() {
			t.Logf("sshd on port %d:\n%s", s.Port, s.Log())
		}
	})
	s.await(t)
	return s
}

func (s *Server) await(t testing.TB) {
	t.Helper()
	for range wait.Attempts() {
		if strings.Contains(s.Log(), "Server listening") {
			return
		}
	}
	t.Fatalf("sshd is not listening:\n%s", s.Log())
}

func (s *Server) write(t testing.TB, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Address returns host:port.
func (s *Server) Address() string { return net.JoinHostPort(s.Host, strconv.Itoa(s.Port)) }

// Authorize replaces the authorized keys.
func (s *Server) Authorize(t testing.TB, keys ...ssh.PublicKey) {
	t.Helper()
	text := ""
	for _, k := range keys {
		text += string(ssh.MarshalAuthorizedKey(k))
	}
	s.write(t, "authorized_keys", text)
}

// Log returns sshd's log.
func (s *Server) Log() string { return s.log.String() }

// Sessions returns the IDs of the processes that currently serve its connections.
func (s *Server) Sessions() []int { return children(s.cmd.Process.Pid) }

// sessionDaemons returns the sshd processes that serve its connections. For a user
// other than root, the work is done by an unprivileged child of each session.
func (s *Server) sessionDaemons() (pids []int) {
	for _, session := range s.Sessions() {
		for _, pid := range append(children(session), session) {
			if comm, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); err == nil && strings.HasPrefix(string(comm), "sshd") {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// KillSessions kills the processes that serve its connections, but not the listener.
func (s *Server) KillSessions(t testing.TB) {
	for _, pid := range s.sessionDaemons() {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && err != syscall.ESRCH {
			t.Error(err)
		}
	}
}

// Freeze stops the processes that serve its connections, to simulate a hung host.
func (s *Server) Freeze(t testing.TB) {
	t.Helper()
	for _, pid := range s.sessionDaemons() {
		Stop(t, pid)
	}
}

// Stop sends SIGSTOP to a process and waits until all of its threads have stopped.
func Stop(t testing.TB, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	for last := range wait.Attempts() {
		tasks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		stopped := len(tasks) > 0
		for _, f := range tasks {
			state, _ := stat(f)
			stopped = stopped && state == "T"
		}
		if stopped {
			return
		}
		if last {
			t.Fatalf("process %d did not stop", pid)
		}
	}
}

// Gone reports whether a process has exited, even if it has not been reaped.
func Gone(pid int) bool {
	state, _ := stat(fmt.Sprintf("/proc/%d/stat", pid))
	return state == "" || state == "Z"
}

// stat returns a process's state and parent. The state is empty if the process does not exist.
func stat(file string) (state string, parent int) {
	b, err := os.ReadFile(file)
	if err != nil {
		return "", 0
	}
	fields := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
	if len(fields) < 2 {
		return "", 0
	}
	parent, _ = strconv.Atoi(fields[1])
	return fields[0], parent
}

func children(pid int) []int {
	all, _ := filepath.Glob("/proc/[0-9]*/stat")
	var out []int
	for _, f := range all {
		if state, parent := stat(f); state != "" && state != "Z" && parent == pid {
			n, _ := strconv.Atoi(filepath.Base(filepath.Dir(f)))
			out = append(out, n)
		}
	}
	return out
}

// WriteKey generates an ed25519 key, writes it to path with mode 0600, and returns the public key.
// The file is encrypted unless passphrase is empty.
func WriteKey(t testing.TB, path, passphrase string) ssh.PublicKey {
	t.Helper()
	pub, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return Write(t, path, private, pub, passphrase)
}

// Write is like WriteKey, for an existing key of any type.
func Write(t testing.TB, path string, private, public any, passphrase string) ssh.PublicKey {
	t.Helper()
	var block *pem.Block
	var err error
	if passphrase == "" {
		block, err = ssh.MarshalPrivateKey(private, "salvor test")
	} else {
		block, err = ssh.MarshalPrivateKeyWithPassphrase(private, "salvor test", []byte(passphrase))
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	key, err := ssh.NewPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

type log struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
