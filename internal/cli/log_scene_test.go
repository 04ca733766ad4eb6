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
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// shipping is a living cluster whose agents ship its log.
type shipping struct {
	*keeping
	agents [3]*running
	orders orders
	told   func() []string
	client *clientv3.Client
}

func newShipping(k *keeping, more ...func(*cluster.Config)) *shipping {
	s := &shipping{keeping: k, told: k.webhook(), orders: orders{LogRound: 3 * time.Second, TurnTTL: 4 * time.Second, ClockBack: k.path("clock-back")}}
	k.always = func(c *cluster.Config) {
		c.Vault.Log.Every, c.Witnesses = cluster.Span(time.Second), nil
		for _, change := range more {
			change(c)
		}
	}
	k.configure(func(*cluster.Config) {})
	k.must(codeOK, "vault", "init")
	s.connect()
	k.t.Cleanup(func() { s.kill(0, 1, 2); s.client.Close() })
	return s
}

func (o orders) clock() time.Time {
	if o.ClockBack != "" && exists(o.ClockBack) {
		return time.Now().Add(-time.Hour)
	}
	return time.Now()
}

func (s *shipping) connect(members ...string) {
	if s.client != nil {
		s.client.Close()
	}
	var err error
	s.client, err = s.cluster.Client(members...)
	check(s.t, err)
}

func (s *shipping) run(agents ...int) {
	for _, i := range agents {
		s.agents[i] = s.agent(i, s.orders, func(b *cluster.Backup) { b.Schedule, b.Unproven = "0 0 1 1 *", true })
	}
	s.configure(func(*cluster.Config) {})
}

func (s *shipping) kill(agents ...int) {
	for _, i := range agents {
		if a := s.agents[i]; a != nil {
			_ = a.cmd.Process.Kill()
			_ = a.cmd.Wait()
			s.agents[i] = nil
		}
	}
}

// shipper finds the agent that has the turn.
func (s *shipping) shipper() (found int) {
	s.t.Helper()
	s.eventually(func() error {
		for i, a := range s.agents {
			if found = i; a != nil && a.shows("salvor_log_shipping 1") == nil {
				return nil
			}
		}
		return errors.New("no agent ships")
	})
	return found
}

func (r *running) shows(metric string) error {
	text, err := get(r.address + "/metrics")
	if err == nil && !strings.Contains(text, metric) {
		err = fmt.Errorf("no %s in\n%s", metric, text)
	}
	return err
}

// current waits until all that was written can be recovered from the named targets, or from each.
func (s *shipping) current(targets ...string) (all []raftlog.Standing) {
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

func (s *shipping) put(key, value string) (revision int64) {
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

func (s *shipping) has(key, want string) {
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

// lose kills all members and takes the data dirs of some away, to lost/NAME.
func (s *shipping) lose(members ...string) {
	check(s.t, s.cluster.KillAll())
	check(s.t, errors.Join(os.RemoveAll(s.path("lost")), os.Mkdir(s.path("lost"), 0o700)))
	for _, m := range members {
		check(s.t, os.Rename(s.cluster.DataDir(m), s.path("lost", m)))
	}
}

// recovered recovers, and gives the image that was replayed for it.
func (s *shipping) recovered(flags ...string) (image string, e ended) {
	s.t.Helper()
	e = s.must(codeOK, append([]string{"recover", "--accept-loss", "unknown"}, flags...)...)
	var found []string
	for _, h := range s.cluster.Config().Hosts {
		images, _ := filepath.Glob(filepath.Join(h.Fetched(), s.folder().Name(), "replayed-*.db"))
		found = append(found, images...)
	}
	if len(found) != 1 {
		s.t.Fatalf("no log was replayed:\n%s%s", e.out, e.err)
	}
	s.connect()
	return found[0], e
}

// restores wants a moment to have a revision.
func (s *shipping) restores(moment string, want int64, flags ...string) {
	s.t.Helper()
	var r datadir.Restored
	s.document(codeOK, &r, append([]string{"snapshot", "restore", "vault:" + moment, "--data-dir", filepath.Join(s.t.TempDir(), "etcd")}, flags...)...)
	if r.Revision != want {
		s.t.Errorf("%s has revision %d, want %d", moment, r.Revision, want)
	}
}

func (s *shipping) hears(event string) {
	s.t.Helper()
	s.eventually(func() error {
		if all := strings.Join(s.told(), "\n"); !strings.Contains(all, event) {
			return fmt.Errorf("the webhook heard no %q:\n%s", event, all)
		}
		return nil
	})
}

func (e ended) prints(t testing.TB, what ...string) {
	t.Helper()
	for _, w := range what {
		if !strings.Contains(strings.Join(strings.Fields(e.out), " "), w) {
			t.Errorf("the output does not say %q:\n%s", w, e.out)
		}
	}
}

var allMembers = demo.Names()
