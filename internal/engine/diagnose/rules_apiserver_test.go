package diagnose_test

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// With stacked etcd, an API server uses only the member on its own host.
func TestBrokenMemberExplainsItsOwnAPIServer(t *testing.T) {
	for cause, breakM2 := range map[rules.Code]func(*stories.World){
		rules.DataDirLost: func(w *stories.World) { w.Gone("m2") },
		rules.WALDamaged:  func(w *stories.World) { w.Damaged("m2", cluster.DamageWAL) },
		rules.DataDirUnmounted: func(w *stories.World) {
			mount := &w.Gone("m2").Member("m2").Mount.Value
			mount.Expected, mount.ExpectedBy = "/d", "/etc/fstab"
		},
	} {
		for host, explained := range map[string]bool{"m2": true, "m3": false} {
			w := unready(stories.HealthyControlPlane(), host).Logged(host, "kube-apiserver", cluster.CauseEtcdUnreachable, 3)
			breakM2(w)
			f, found := find(diagnose.Diagnose(w.Facts), rules.APIEtcdUnreachable)
			if !found || slices.Contains(f.CausedBy, cause) != explained {
				t.Errorf("%s on m2, API server on %s: found %t, caused by %v, want explained %t", cause, host, found, f.CausedBy, explained)
			}
		}
	}
}

// A finding without a cause stops automatic repairs, so a warning must not explain it away.
func TestOpenFilesWarningDoesNotExplainEtcdErrors(t *testing.T) {
	w := unready(stories.HealthyControlPlane(), "m2").Logged("m2", "kube-apiserver", cluster.CauseEtcdUnreachable, 3).Logged("m2", "kubelet", cluster.CauseTooManyFiles, 5)
	d := diagnose.Diagnose(w.Facts)
	f, found := find(d, rules.APIEtcdUnreachable)
	if !has(d.Findings, rules.TooManyOpenFiles) || !found || len(f.CausedBy) > 0 {
		t.Errorf("want both findings, and no cause for the etcd errors: %+v", d.Findings)
	}
}

func TestOpenFilesAreACauseOnlyInEtcdsOwnLog(t *testing.T) {
	for component, want := range map[string]bool{"etcd": true, "kubelet": false} {
		w := unready(stories.HealthyControlPlane().Dead("m2"), "m2").Logged("m2", "kube-apiserver", cluster.CauseEtcdUnreachable, 3).Logged("m2", component, cluster.CauseTooManyFiles, 5)
		d := diagnose.Diagnose(w.Facts)
		for _, code := range []rules.Code{rules.MemberStopped, rules.APIEtcdUnreachable} {
			if f, found := find(d, code); !found || slices.Contains(f.CausedBy, rules.TooManyOpenFiles) != want {
				t.Errorf("in the log of %s: %s is found: %v, with the causes %v", component, code, found, f.CausedBy)
			}
		}
	}
}

func TestAPIServerGetsTimeToReconnect(t *testing.T) {
	const explain = "salvor explain apiserver-etcd-unreachable"
	for name, c := range map[string]struct {
		external  bool
		restarted []string
		ago       time.Duration
		next      string
	}{
		"its member has just started":     {false, []string{"m2"}, 20 * time.Second, "salvor diagnose"},
		"its member started long ago":     {false, []string{"m2"}, 3 * time.Minute, explain},
		"another member has just started": {false, []string{"m3"}, 20 * time.Second, explain},
		"external, all have just started": {true, []string{"m1", "m2", "m3"}, 20 * time.Second, "salvor diagnose"},
		"external, one has just started":  {true, []string{"m2"}, 20 * time.Second, explain},
	} {
		w := stories.HealthyControlPlane()
		for _, member := range c.restarted {
			w.Member(member).Process.Value.Since = w.Facts.At.Add(-c.ago)
		}
		api := w.API("m2")
		if c.external {
			cp := cluster.HostFacts{Name: "cp", Reached: w.Facts.Hosts[0].Reached}
			cp.Node.APIServers = []cluster.APIServer{*api}
			api, w.Facts.Hosts = &cp.Node.APIServers[0], append(w.Facts.Hosts, cp)
		}
		api.Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd", "etcd-readiness"}, Passed: 30})
		d := diagnose.Diagnose(w.Facts)
		waits := slices.ContainsFunc(d.Allowed, func(a diagnose.Advice) bool { return a.Action == diagnose.ActWait })
		if d.Next != c.next || waits != (c.next != explain) {
			t.Errorf("%s: next is %q, want %q; advice: %+v", name, d.Next, c.next, d.Allowed)
		}
	}
}

func TestPassedEtcdCheckOutweighsTheLog(t *testing.T) {
	for passed, want := range map[int]bool{30: false, 0: true} { // an answer without passed checks does not show that etcd's has passed
		w := stories.HealthyControlPlane().Logged("m2", "kube-apiserver", cluster.CauseEtcdUnreachable, 3)
		w.API("m2").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"informer-sync"}, Passed: passed})
		if got := has(diagnose.Diagnose(w.Facts).Findings, rules.APIEtcdUnreachable); got != want {
			t.Errorf("with %d passed checks: found %t, want %t", passed, got, want)
		}
	}
}
