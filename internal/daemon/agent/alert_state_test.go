package agent_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// fakeEtcd holds the shared alert state.
type fakeEtcd struct {
	mu     sync.Mutex
	alerts agent.AlertState
	down   bool
}

func (b *fakeEtcd) read(context.Context) (agent.AlertState, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.down {
		return agent.AlertState{}, errors.New("no quorum")
	}
	return b.alerts, nil
}

func (b *fakeEtcd) write(_ context.Context, t agent.AlertState) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.down {
		return errors.New("no quorum")
	}
	b.alerts = t
	return nil
}

// agentGroup is three agents of one cluster that share a lease and the alert state.
type agentGroup struct {
	s      *fakeVault
	l      *lease
	b      *fakeEtcd
	confs  []agent.Config
	mu     sync.Mutex
	alerts []string
}

func newAgentGroup(t *testing.T) *agentGroup {
	t.Helper()
	m := &agentGroup{s: &fakeVault{takes: time.Minute}, l: &lease{}, b: &fakeEtcd{}}
	for rank, who := range []string{"a", "b", "c"} {
		c := config(t, m.s, who)
		c.Acquire, c.Rank, c.Jitter, c.ReadAlerts, c.WriteAlerts = m.l.take(who), rank, 10*time.Minute, m.b.read, m.b.write
		c.Notify = func(_ context.Context, e notify.Event) error {
			m.mu.Lock()
			defer m.mu.Unlock()
			name := e.Event
			if e.Target != "" {
				name += " " + e.Target
			}
			m.alerts = append(m.alerts, name)
			return nil
		}
		m.confs = append(m.confs, c)
	}
	return m
}

func (m *agentGroup) step(t *testing.T, what string, d time.Duration, want ...string) {
	t.Helper()
	if run(t, d, m.confs...); !slices.Equal(m.alerts, want) {
		t.Errorf("%s: got alerts %q, want %q", what, m.alerts, want)
	}
	m.alerts = nil
}

// Any of the three agents may take a backup, but each alert and each resolution is sent only once.
func TestThreeAgentsAlertOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newAgentGroup(t)
		m.s.lacking = []string{"nas"}
		m.step(t, "nas takes no copies", 12*time.Hour, "target-failure nas")
		by := map[string]bool{}
		for _, who := range m.s.by {
			by[who] = true
		}
		if len(by) < 2 {
			t.Fatalf("one agent took all backups (%v), so the test is ineffective", m.s.by)
		}
		m.s.lacking = nil
		m.step(t, "nas is back", 6*time.Hour, "target-recovery nas")
		m.s.fails = 8
		m.step(t, "backups fail, and work again", 6*time.Hour, "failure", "recovery")
		if m.b.alerts.Failing || len(m.b.alerts.Targets) != 0 {
			t.Errorf("got shared alerts %+v, want none", m.b.alerts)
		}
	})
}

// Without a quorum, an agent relies on its own state. Every alert is sent at least once, and those
// sent without a quorum are still resolved after it returns.
func TestAlertsWorkWithoutEtcd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newAgentGroup(t)
		m.confs = m.confs[:1]
		m.b.down, m.s.lacking, m.s.fails = true, []string{"nas"}, 3
		m.step(t, "no quorum", 3*time.Hour, "failure", "target-failure nas", "recovery")
		m.b.down = false
		m.step(t, "the quorum is back", 3*time.Hour)
		if !m.b.alerts.Targets["nas"].Notified || m.b.alerts.Targets["nas"].Unshared {
			t.Errorf("got shared alerts %+v, want the one for nas", m.b.alerts)
		}
		m.s.lacking = nil
		m.step(t, "nas is back", 3*time.Hour, "target-recovery nas")
		m.b.down, m.s.fails = true, 1<<30
		m.step(t, "no quorum, and failures", 3*time.Hour, "failure")
		m.b.down, m.s.fails = false, 0
		m.step(t, "all is well", 3*time.Hour, "recovery")
	})
}
