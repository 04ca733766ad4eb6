package status

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

func want(t *testing.T, got Check, state State, text string) {
	t.Helper()
	if got.State != state || !strings.Contains(got.Text.String(), text) || (got.Next == "") != (state == okState) {
		t.Errorf("got %s %q with next command %q, want %s %q", got.State, got.Text, got.Next, state, text)
	}
}

func TestStatusOfHealth(t *testing.T) {
	facts := stories.HealthyControlPlane().Facts
	want(t, checkHealth(observed(facts)).Check, okState, "all 3")
	facts.Hosts, facts.Config.Hosts = facts.Hosts[1:], facts.Config.Hosts[1:]
	broken := map[string]cluster.Facts{"member without an agent": facts}
	for name, s := range stories.All() {
		if s.Scenario != diagnose.Healthy {
			broken[name] = s.World.Facts
		}
	}
	for name, facts := range broken {
		r := Report{Health: checkHealth(observed(facts)), Drill: Drill{Check: Check{State: Remark}}}
		if r.conclude(); r.Safe || r.Next == "" {
			t.Errorf("%s: got %+v, want an unsafe cluster and a command", name, r.Health)
		}
	}
}

func TestStatusOfCertificates(t *testing.T) {
	now := time.Now().UTC()
	host := func(from, to int) certs.HostReport {
		c := cluster.Certificate{Source: "/pki/a.crt", NotBefore: now.AddDate(0, 0, from), NotAfter: now.AddDate(0, 0, to)}
		return certs.HostReport{Host: "h", List: &certs.List{At: now, Certificates: []certs.Certificate{{Certificate: c}}}}
	}
	of := func(hosts ...certs.HostReport) Check { return checkCertificates(hosts).Check }
	want(t, of(host(-9, 300), host(-9, 90), certs.HostReport{Gone: true}), okState, "in 90d (a.crt on h)")
	want(t, of(host(-9, 20)), Remark, "20d")
	want(t, of(host(-9, 3)), Problem, "3d")
	want(t, of(host(-9, 3), host(-9, -3)), Problem, "expired 3d ago")
	want(t, of(host(-9, 90), host(1, 300)), Problem, "not valid yet")
	want(t, of(host(-9, 90), certs.HostReport{Host: "down"}), Unknown, "unknown on down; next expiry in 90d")
}

func TestStatusOfLog(t *testing.T) {
	with := func(state raftlog.State, lag float64) cluster.Known[[]raftlog.Status] {
		return cluster.Is([]raftlog.Status{{Target: "a", State: raftlog.UpToDate}, {Target: "b", State: state, BehindSeconds: lag}})
	}
	want(t, checkLog(with(raftlog.UpToDate, 2), true, nil).Check, okState, "2s behind")
	want(t, checkLog(with(raftlog.UpToDate, 2), true, []string{"c"}).Check, Unknown, "2s behind; unknown on c")
	want(t, checkLog(with(raftlog.UpToDate, 2), false, nil).Check, Unknown, "2s old")
	want(t, checkLog(with(raftlog.Behind, 40), true, nil).Check, Problem, "40s behind on b")
	want(t, checkLog(with(raftlog.Gapped, 0), true, nil).Check, Problem, "replayed from b")
	want(t, checkLog(with(raftlog.Stopped, 0), true, nil).Check, Problem, "shipped to b")
}

func TestStatusOfDrill(t *testing.T) {
	now := time.Now()
	of := func(r drill.Record, down ...string) Check { return checkDrill(cluster.Is(r), down, now).Check }
	want(t, of(drill.Record{}), Remark, "none yet")
	want(t, of(drill.Record{}, "a"), Unknown, "on a")
	want(t, of(drill.Record{At: now, Phases: []drill.Phase{{Name: "etcd"}}}), okState, "passed")
	want(t, of(drill.Record{At: now.AddDate(-1, 0, 0), Phases: []drill.Phase{{Name: "etcd"}}}), Remark, "due")
	want(t, of(drill.Record{At: now}), Unknown, "tested nothing")
	want(t, of(drill.Record{At: now, Phases: []drill.Phase{{Error: "x"}}}), Problem, "failed")
}

func TestStatusOfQuarantine(t *testing.T) {
	want(t, checkQuarantine(cluster.Is([]string{})).Check, okState, "none")
	want(t, checkQuarantine(cluster.Is([]string{"jobs"})).Check, Problem, "jobs")
}

func TestStatusAbandonsHungRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		hung := make(chan []string)
		defer close(hung)
		want(t, checkQuarantine(within(ctx, func() ([]string, error) { return <-hung, nil })).Check, Unknown, "timed out")
	})
}

func TestUnavailableDetailIsNoRemark(t *testing.T) {
	facts := stories.HealthyControlPlane().Facts
	kernel := &facts.Hosts[0].Node.Kernel
	*kernel = cluster.Known[[]cluster.LogMatch]{Why: "no log"}
	want(t, checkHealth(observed(facts)).Check, Remark, "unknown on hm1: no log")
	kernel.Reason = cluster.ReasonUnavailable
	want(t, checkHealth(observed(facts)).Check, okState, "all 3")
}

func TestExpiringCAGetsItsOwnAdvice(t *testing.T) {
	now := time.Now()
	leaf := certs.Certificate{Certificate: cluster.Certificate{NotAfter: now.AddDate(0, 0, 40)}}
	for _, c := range []struct {
		path  string
		days  int
		state State
		next  string
	}{
		{"/pki/ca.crt", 400, okState, ""},
		{"/pki/ca.crt", 60, Remark, "rotate-ca prepare"},
		{"/pki/etcd/ca.crt", 3, Problem, "explain ca-expired"},
		{"/pki/ca.crt", -1, Problem, "new-ca"},
	} {
		ca := certs.Certificate{Certificate: cluster.Certificate{Source: c.path, Use: "ca", NotAfter: now.AddDate(0, 0, c.days)}}
		got := checkCertificates([]certs.HostReport{{List: &certs.List{At: now, Certificates: []certs.Certificate{leaf, ca}}}})
		if got.State != c.state || !strings.Contains(got.Next, c.next) {
			t.Errorf("got %s and %q, want %+v", got.State, got.Next, c)
		}
	}
}
