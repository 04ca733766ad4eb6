package execute

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/wait"
)

// TestMain lets the test binary act as an etcd member, so that the tests use real processes.
func TestMain(m *testing.M) {
	wal.SegmentSizeBytes = 2 << 20 // instead of 64 MB, which every observation would read
	if len(os.Args) > 1 && os.Args[1] == "demo-member" {
		if err := demo.RunMember(context.Background(), os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	nodetest.Main()
	os.Exit(m.Run())
}

// story is a real cluster of three processes with TLS, each on its own simulated host.
type story struct {
	*testing.T
	ctx context.Context
	c   *demo.Cluster
	cfg cluster.Config
}

func newStory(t *testing.T) story {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c, err := demo.NewCluster(filepath.Join(t.TempDir(), "demo"), []string{exe, "demo-member"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(c.KillAll(), c.Close()); err != nil {
			t.Error(err)
		}
	})
	for _, name := range demo.Names() {
		if err := c.Tune(name, demo.Tuning{Quota: 16 << 20}); err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context() // every action has its own timeout
	if err := c.Start(ctx); err != nil {
		t.Fatal(err)
	}
	return story{T: t, ctx: ctx, c: c, cfg: c.Config()}
}

func (s story) env(host string) Env {
	return Env{Config: s.cfg, Host: host, CaseDir: s.file(host, "")}
}

// file returns a path in the case directory on a host.
func (s story) file(host, name string) string {
	return filepath.Join(s.c.Dir(), "hosts", host, "state", "cases", "c1", name)
}

func (s story) is(host string, a action.Action, want action.State) json.RawMessage {
	s.Helper()
	var got action.State
	var raw json.RawMessage
	err := s.retryTimeouts(func() (err error) {
		got, raw, err = Done(s.ctx, s.env(host), a)
		return err
	})
	if err != nil || got != want {
		s.Fatalf("Done(%s) on %s = %s, want %s (%s, %v)", a.Kind(), host, got, want, raw, err)
	}
	return raw
}

// twice runs an action that is not done yet, checks that it is done, and runs it again.
func (s story) twice(host string, a action.Action) json.RawMessage {
	s.Helper()
	begin := time.Now()
	s.is(host, a, action.No)
	first := s.do(host, a)
	s.is(host, a, action.Yes)
	s.do(host, a)
	s.is(host, a, action.Yes)
	s.Logf("%5.1fs %s on %s: %s", time.Since(begin).Seconds(), a.Kind(), host, first)
	return first
}

func (s story) do(host string, a action.Action) json.RawMessage {
	s.Helper()
	var raw json.RawMessage
	err := s.retryTimeouts(func() (err error) {
		raw, err = Do(s.ctx, permit.Grant(), s.env(host), a, nil)
		return err
	})
	if err != nil {
		s.Fatalf("%s on %s: %v", a.Kind(), host, err)
	}
	return raw
}

// retryTimeouts retries when etcd timed out, which on a busy machine says nothing about the code
// under test. Any other error is returned immediately.
func (s story) retryTimeouts(ask func() error) (err error) {
	for range wait.Attempts() {
		err = ask()
		if err == nil || !slices.ContainsFunc([]string{"no answer in time", "request timed out", "leader changed", "no leader"},
			func(sign string) bool { return strings.Contains(err.Error(), sign) }) {
			break
		}
	}
	return err
}

// all runs one action on every member's host in parallel.
func (s story) all(a func(cluster.Member) action.Action) {
	s.Helper()
	var wait sync.WaitGroup
	for _, m := range s.cfg.Members {
		wait.Go(func() {
			if _, err := Do(s.ctx, permit.Grant(), s.env(m.Name), a(m), nil); err != nil {
				s.Error(err)
			}
		})
	}
	wait.Wait()
	if s.Failed() {
		s.FailNow()
	}
}

func into[T any](s story, raw json.RawMessage) T {
	s.Helper()
	var v T
	if err := json.Unmarshal(raw, &v); err != nil {
		s.Fatalf("read %s: %v", raw, err)
	}
	return v
}
