// Package s3server provides tests with a real S3 server: versitygw, backed by a directory. It is
// built from the Go module in the subdirectory, which pins its dependencies separately from
// Salvor's.
package s3server

import (
	"bytes"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// The credentials of the server's root account.
const (
	AccessKey = "salvor-test"
	SecretKey = "salvor-test-secret"
)

// Program is the server's name for build.Builder.
const Program = "versitygw"

// Server is a running S3 server.
type Server struct {
	Endpoint string // host:port, http
	Root     string // each bucket is a subdirectory
	args     []string
	program  string
	cmd      *exec.Cmd
	output   *bytes.Buffer
}

// Start runs a server that supports versioning and object lock, until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	return StartAt(t, "127.0.0.1")
}

// StartAt is like Start, but listens on the given local address, so that other hosts can connect.
func StartAt(t testing.TB, address string) *Server {
	t.Helper()
	return start(t, address, "us-east-1", t.TempDir())
}

// StartIn is like Start, but the server requires the given region in every signature.
func StartIn(t testing.TB, region string) *Server {
	t.Helper()
	return start(t, "127.0.0.1", region, t.TempDir())
}

// StartInMemory is like Start, but keeps the objects off the disk, as a remote server would. It needs Linux 6.6.
func StartInMemory(t testing.TB) *Server {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "salvor-s3-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return start(t, "127.0.0.1", "us-east-1", dir)
}

func start(t testing.TB, address, region, dir string) *Server {
	t.Helper()
	integration.RequireName(t)
	b, err := build.New(tell.New(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	path, err := b.Program(t.Context(), Program)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Root: filepath.Join(dir, "root"), program: path}
	for _, d := range []string{"root", "versions", "iam"} {
		if err := os.Mkdir(filepath.Join(dir, d), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	s.Endpoint = net.JoinHostPort(address, strconv.Itoa(ports.Free(t)))
	s.args = []string{"--quiet", "--port", s.Endpoint, "--access", AccessKey, "--secret", SecretKey, "--region", region,
		"--iam-dir", filepath.Join(dir, "iam"), "--iam-cache-disable", "posix", "--versioning-dir", filepath.Join(dir, "versions"), s.Root}
	s.Run(t)
	t.Cleanup(s.Stop)
	return s
}

// Run starts the server again after Stop, at the same address.
func (s *Server) Run(t testing.TB) {
	t.Helper()
	s.output = new(bytes.Buffer)
	s.cmd = exec.Command(s.program, s.args...)
	s.cmd.Stdout, s.cmd.Stderr = s.output, s.output
	if err := child.Start(t, s.cmd); err != nil {
		t.Fatalf("start S3 server: %v", err)
	}
	for last := range wait.Attempts() {
		c, err := net.Dial("tcp", s.Endpoint)
		if err == nil {
			c.Close()
			return
		}
		if last {
			s.Stop()
			t.Fatalf("S3 server does not respond: %v\n%s", err, s.output)
		}
	}
}

// Grant creates an access key with admin permissions.
func (s *Server) Grant(t testing.TB, access, secret string) {
	t.Helper()
	s.admin(t, "create-user", "--access", access, "--secret", secret, "--role", "admin")
}

// Revoke deletes an access key. The next request that uses it is denied.
func (s *Server) Revoke(t testing.TB, access string) {
	t.Helper()
	s.admin(t, "delete-user", "--access", access)
}

func (s *Server) admin(t testing.TB, args ...string) {
	t.Helper()
	cmd := exec.Command(s.program, append([]string{"admin", "--access", AccessKey, "--secret", SecretKey, "--endpoint-url", "http://" + s.Endpoint}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("S3 server: %s: %v: %s", args[0], err, out)
	}
}

// Stop kills the server.
func (s *Server) Stop() {
	if s.cmd != nil {
		_ = s.cmd.Process.Kill() // it may already have exited
		_ = s.cmd.Wait()
		s.cmd = nil
	}
}
