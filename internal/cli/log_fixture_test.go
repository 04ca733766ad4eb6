package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// shippingFixture is a running cluster whose agents ship its WAL.
type shippingFixture struct {
	*vaultFixture
	agents        [3]*agentProcess
	faults        faults
	notifications func() []string
	client        *clientv3.Client
}

func newShippingFixture(k *vaultFixture, more ...func(*cluster.Config)) *shippingFixture {
	s := &shippingFixture{vaultFixture: k, notifications: k.webhook(), faults: faults{LogRound: 3 * time.Second, TurnTTL: 15 * time.Second, ClockBack: k.path("clock-back")}}
	k.always = func(c *cluster.Config) {
		c.Vault.Log.Every, c.Witnesses = cluster.Span(time.Second), nil
		for _, change := range more {
			change(c)
		}
	}
	k.configure(func(*cluster.Config) {})
	k.must(exit.OK, "vault", "init")
	s.connect()
	k.t.Cleanup(func() { s.kill(0, 1, 2); s.client.Close() })
	return s
}

func (o faults) clock() time.Time {
	if o.ClockBack != "" && exists(o.ClockBack) {
		return time.Now().Add(-time.Hour)
	}
	return time.Now()
}

func (s *shippingFixture) connect(members ...string) {
	if s.client != nil {
		s.client.Close()
	}
	var err error
	s.client, err = s.cluster.Client(members...)
	check(s.t, err)
}

func (s *shippingFixture) run(agents ...int) {
	for _, i := range agents {
		s.agents[i] = s.agent(i, s.faults, func(b *cluster.Backup) { b.Schedule, b.Unproven = "0 0 1 1 *", true })
	}
	s.configure(func(*cluster.Config) {})
}

func (s *shippingFixture) kill(agents ...int) {
	for _, i := range agents {
		if a := s.agents[i]; a != nil {
			_ = a.cmd.Process.Kill()
			_ = a.cmd.Wait()
			s.agents[i] = nil
		}
	}
}

// shipper returns the agent that holds the shipping lease.
func (s *shippingFixture) shipper() (found int) {
	s.t.Helper()
	s.eventually(func() error {
		for i, a := range s.agents {
			if found = i; a != nil && a.hasMetric("salvor_log_shipping 1") == nil {
				return nil
			}
		}
		return errors.New("no agent ships")
	})
	return found
}

func (r *agentProcess) hasMetric(metric string) error {
	text, err := get(r.address + "/metrics")
	if err == nil && !strings.Contains(text, metric) {
		err = fmt.Errorf("no %s in\n%s", metric, text)
	}
	return err
}

// waitCurrent waits until all writes can be recovered from the named target, or from every target.
func (s *shippingFixture) waitCurrent(targets ...string) (all []raftlog.Status) {
	s.t.Helper()
	cfg, err := config.Load(s.path("salvor.yaml"))
	check(s.t, err)
	if len(targets) > 0 {
		cfg.Vault.Targets = []cluster.VaultTarget{{Name: targets[0], Dir: s.path(targets[0])}}
	}
	v, err := backup.Open(cfg.Vault, backup.Options{})
	check(s.t, err)
	defer v.Close()
	s.eventually(func() error {
		live := etcd.Live(s.t.Context(), cfg.Members[0], cfg.Client)
		all, err = v.LogStatus(s.t.Context(), cfg.Cluster, live)
		for _, one := range all {
			if one.State != raftlog.UpToDate || !live.OK {
				time.Sleep(500 * time.Millisecond)
				return fmt.Errorf("%+v", one)
			}
		}
		return err
	})
	return all
}

func (s *shippingFixture) put(key, value string) (revision int64) {
	s.t.Helper()
	s.eventually(func() error {
		ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
		defer cancel()
		r, err := s.client.Put(ctx, key, value)
		if err == nil {
			revision = r.Header.Revision
		}
		return err
	})
	return revision
}

func (s *shippingFixture) wantValue(key, want string) {
	s.t.Helper()
	r, err := s.client.Get(s.t.Context(), key)
	check(s.t, err)
	got := ""
	if len(r.Kvs) > 0 {
		got = string(r.Kvs[0].Value)
	}
	if got != want {
		s.t.Errorf("%s is %q, want %q", key, got, want)
	}
}

// lose kills all members, and moves the data dirs of the named ones to lost/NAME.
func (s *shippingFixture) lose(members ...string) {
	check(s.t, s.cluster.KillAll())
	check(s.t, errors.Join(os.RemoveAll(s.path("lost")), os.Mkdir(s.path("lost"), 0o700)))
	for _, m := range members {
		check(s.t, os.Rename(s.cluster.DataDir(m), s.path("lost", m)))
	}
}

// recoverFromLog runs a recovery, and returns the image on which it replayed the shipped log.
func (s *shippingFixture) recoverFromLog(flags ...string) (image string, e processResult) {
	s.t.Helper()
	e = s.must(exit.OK, append([]string{"recover", "--accept-loss", "unknown"}, flags...)...)
	var found []string
	for _, h := range s.cluster.Config().Hosts {
		images, _ := filepath.Glob(filepath.Join(h.FetchedPath(), s.newestCase().Name(), "replayed-*.db"))
		found = append(found, images...)
	}
	if len(found) != 1 {
		s.t.Fatalf("no log was replayed:\n%s%s", e.out, e.err)
	}
	s.connect()
	return found[0], e
}

func (s *shippingFixture) waitForEvent(event string) {
	s.t.Helper()
	s.eventually(func() error {
		if all := strings.Join(s.notifications(), "\n"); !strings.Contains(all, event) {
			return fmt.Errorf("the webhook did not receive %q:\n%s", event, all)
		}
		return nil
	})
}

func (e processResult) wantStdout(t testing.TB, what ...string) {
	t.Helper()
	for _, w := range what {
		if !strings.Contains(strings.Join(strings.Fields(e.out), " "), w) {
			t.Errorf("standard output lacks %q:\n%s", w, e.out)
		}
	}
}

var allMembers = demo.Names()
