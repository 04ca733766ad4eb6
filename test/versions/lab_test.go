// Package versions_test checks how Salvor reads and writes data dirs against real etcd servers of
// every supported minor version.
package versions_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// server is one etcd process.
type server struct {
	version, name, dir string
	peer, client       string
	token              string
	initial            string
	cmd                *exec.Cmd
	done               chan error
	api                *clientv3.Client
}

// newServers prepares n servers of one cluster.
func newServers(t *testing.T, version, token string, n int) []*server {
	t.Helper()
	root := t.TempDir()
	var list []*server
	var initial []string
	for i := range n {
		s := &server{version: version, name: fmt.Sprintf("m%d", i+1), token: token, peer: freeURL(t), client: freeURL(t)}
		s.dir = filepath.Join(root, s.name)
		initial = append(initial, s.name+"="+s.peer)
		list = append(list, s)
	}
	for _, s := range list {
		s.initial = strings.Join(initial, ",")
	}
	return list
}

// start starts servers together and waits until each answers a linearizable
// read.
func start(t *testing.T, list ...*server) {
	t.Helper()
	for _, s := range list {
		s.start(t)
	}
	for _, s := range list {
		s.wait(t)
	}
}

func (s *server) start(t *testing.T) {
	t.Helper()
	log, err := os.OpenFile(s.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	args := []string{"--name", s.name, "--data-dir", s.dir,
		"--listen-client-urls", s.client, "--advertise-client-urls", s.client,
		"--listen-peer-urls", s.peer, "--initial-advertise-peer-urls", s.peer,
		"--initial-cluster", s.initial, "--initial-cluster-token", s.token, "--initial-cluster-state", "new",
		"--heartbeat-interval", "50", "--election-timeout", "1000", "--logger", "zap", "--log-outputs", "stderr"}
	if s.hasV2() {
		args = append(args, "--enable-v2") // as kubespray configures it
	}
	s.cmd = exec.Command(etcds.Path(t, s.version), args...)
	s.cmd.Env = append(os.Environ(), "ETCD_UNSAFE_NO_FSYNC="+map[bool]string{true: "", false: "true"}[s.version == etcds.V3_4])
	s.cmd.Stdout, s.cmd.Stderr = log, log
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd, done := s.cmd, make(chan error, 1)
	s.done = done
	go func() { done <- cmd.Wait() }()
	t.Cleanup(func() {
		s.kill()
		if t.Failed() {
			t.Logf("etcd %s %s logged:\n%s", s.version, s.name, tail(s.log()))
		}
	})
}

// hasV2 reports whether the server has the v2 API.
func (s *server) hasV2() bool { return s.version < "3.6" }

// checkHealth requests /health, as monitoring does. A server with the v2 API then writes a v2
// request to its WAL.
func (s *server) checkHealth(t *testing.T) {
	t.Helper()
	if err := s.health(t.Context()); err != nil {
		t.Fatalf("etcd %s: %v", s.version, err)
	}
}

func (s *server) health(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, wait.StallLimit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.client+"/health", nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("/health: %s", res.Status)
	}
	return nil
}

func (s *server) log() string { return s.dir + ".log" }

// wait connects and waits for a linearizable read.
func (s *server) wait(t *testing.T) {
	t.Helper()
	if s.api == nil {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.client}, Logger: zap.NewNop()})
		if err != nil {
			t.Fatal(err)
		}
		s.api = c
		t.Cleanup(func() { c.Close() })
	}
	for last := range wait.Attempts() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, err := s.api.Get(ctx, "x")
		cancel()
		if err == nil {
			return
		}
		select {
		case why := <-s.done:
			s.cmd = nil
			t.Fatalf("etcd %s %s exited: %v\n%s", s.version, s.name, why, tail(s.log()))
		case <-time.After(50 * time.Millisecond):
		}
		if last {
			t.Fatalf("etcd %s %s does not serve: %v\n%s", s.version, s.name, err, tail(s.log()))
		}
	}
}

// kill sends SIGKILL to a server and waits until it has exited.
func (s *server) kill() {
	if s.cmd == nil {
		return
	}
	_ = s.cmd.Process.Kill()
	<-s.done
	s.cmd = nil
}

// killDuringHealthChecks kills a server while /health is requested in a loop. This ensures that the
// WAL has requests from after the last db commit.
func (s *server) killDuringHealthChecks(t *testing.T) {
	t.Helper()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for s.health(t.Context()) == nil {
		}
	}()
	time.Sleep(300 * time.Millisecond)
	s.kill()
	<-ended
}

// stop shuts a server down gracefully.
func (s *server) stop(t *testing.T) {
	t.Helper()
	if s.cmd == nil {
		return
	}
	_ = s.cmd.Process.Signal(os.Interrupt)
	select {
	case <-s.done:
		s.cmd = nil
	case <-time.After(wait.StallLimit):
		s.kill()
		t.Errorf("etcd %s %s does not stop", s.version, s.name)
	}
}

func tail(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	return strings.Join(lines[max(0, len(lines)-12):], "\n")
}

func freeURL(t *testing.T) string {
	t.Helper()
	return "http://127.0.0.1:" + strconv.Itoa(ports.Free(t))
}

// must returns a function that returns v, or fails the test if err is not nil.
func must[T any](v T, err error) func(t *testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// liveContent computes the fingerprint over the API, page by page.
func liveContent(t *testing.T, c *clientv3.Client, revision int64) cluster.Content {
	t.Helper()
	ctx := wait.Context(t)
	h := cluster.NewContentHasher()
	for key := "\x00"; ; {
		r := must(c.Get(ctx, key, clientv3.WithFromKey(), clientv3.WithLimit(50), clientv3.WithRev(revision)))(t)
		if revision == 0 {
			revision = r.Header.Revision
		}
		for _, kv := range r.Kvs {
			if err := h.Add(kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version); err != nil {
				t.Fatal(err)
			}
			key = string(kv.Key) + "\x00"
		}
		if !r.More {
			return h.Sum(revision)
		}
	}
}

// hashKV returns a server's hash at a revision, retrying until the server has reached it.
func (s *server) hashKV(t *testing.T, revision int64) cluster.HashKV {
	t.Helper()
	var last error
	for range wait.Attempts() {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		r, err := s.api.HashKV(ctx, s.client, revision)
		cancel()
		if err == nil {
			return cluster.HashKV{Revision: revision, CompactRevision: r.CompactRevision, Hash: r.Hash}
		}
		last = err
	}
	t.Fatal(errors.Join(errors.New("no HashKV"), last))
	return cluster.HashKV{}
}
