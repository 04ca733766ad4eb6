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

// A lost lease is ignored once the component has restarted and the lease is being renewed. Neither
// condition is enough on its own.
func TestLostLeaseIsIgnoredAfterRecovery(t *testing.T) {
	at := stories.HealthyControlPlane().Facts.At
	lost := at.Add(-time.Hour)
	for name, c := range map[string]struct {
		then func(*stories.World)
		want bool
	}{
		"restarted, and the lease is renewed": {nothing, false},
		"not started since": {func(w *stories.World) {
			w.Kube("m2").Running.Value["kube-controller-manager"] = cluster.ProcessInfo{PID: 1, Since: lost.Add(-time.Hour)}
		}, true},
		"it has not run for longer than a kubelet waits": {func(w *stories.World) { delete(w.Kube("m2").Running.Value, "kube-controller-manager") }, false},
		"the lease is not renewed": {func(w *stories.World) {
			w.EachObjects(func(o *cluster.APIObjects) { o.Leases.Value[0].Renewed = lost.Add(-time.Second) })
		}, true},
		"the leader is unknown": {func(w *stories.World) {
			w.EachObjects(func(o *cluster.APIObjects) { o.Leases = cluster.Unknown[[]cluster.LeaseState]("forbidden") })
		}, true},
		"the start time is unknown": {func(w *stories.World) {
			w.Kube("m2").Running = cluster.Unknown[map[string]cluster.ProcessInfo]("no /proc")
		}, true},
	} {
		w := stories.HealthyControlPlane()
		w.LoggedAt("m2", "kube-controller-manager", cluster.CauseLeaseLost, 1, lost)
		w.Kube("m2").Running.Value["kube-controller-manager"] = cluster.ProcessInfo{PID: 9, Since: lost.Add(time.Minute)}
		c.then(w)
		if _, ok := find(diagnose.Diagnose(w.Facts), rules.LeaseLost); ok != c.want {
			t.Errorf("%s: found = %v, want %v", name, ok, c.want)
		}
	}
}

// A controller that lost its lease stays down until the kubelet restarts it, so the lost lease is the
// cause. If it stays down for longer, something else is.
func TestRecentlyLostLeaseExplainsStoppedController(t *testing.T) {
	for name, c := range map[string]struct {
		ago  time.Duration
		want []rules.Code
	}{
		"two minutes ago": {2 * time.Minute, []rules.Code{rules.LeaseLost}},
		"an hour ago":     {time.Hour, nil},
	} {
		w := stories.HealthyControlPlane()
		w.LoggedAt("m2", "kube-controller-manager", cluster.CauseLeaseLost, 1, w.Facts.At.Add(-c.ago))
		delete(w.Kube("m2").Running.Value, "kube-controller-manager")
		d := diagnose.Diagnose(w.Facts)
		down, ok := find(d, rules.ControllersDown)
		if !ok || !slices.Equal(down.CausedBy, c.want) {
			t.Errorf("%s: got %+v (found = %v) among %v, want it caused by %v", name, down, ok, codesOf(d), c.want)
		}
		want := rules.ControllersDown
		if c.want != nil {
			want = c.want[0]
		}
		if d.Cause == nil || d.Cause.Code != want {
			t.Errorf("%s: got cause %+v, want %s", name, d.Cause, want)
		}
	}
}

// A lease that another instance has taken over is not a conflict, and an old lease does not matter if
// leader election is disabled.
func TestLeaseTakeoverIsNotAConflict(t *testing.T) {
	w := stories.HealthyControlPlane()
	at := w.Facts.At
	w.Objects("m1").Leases.Value[0] = cluster.LeaseState{Name: "kube-controller-manager", Holder: "hm9_gone", Renewed: at.Add(-25 * time.Second)}
	if d := diagnose.Diagnose(w.Facts); has(d.Findings, rules.LeadersDisagree) || has(d.Findings, rules.LeaseUnrenewed) {
		t.Errorf("a lease that was taken over: got %v, want no lease finding", codesOf(d))
	}
	w = stories.HealthyControlPlane()
	w.EachObjects(func(o *cluster.APIObjects) { o.Leases.Value[0].Renewed = at.Add(-24 * time.Hour) })
	for i, m := range w.Kube("m1").Manifests.Value {
		if m.Pod.Value.Name == "kube-controller-manager" {
			w.Kube("m1").Manifests.Value[i].Pod.Value.Command = []string{"kube-controller-manager", "--leader-elect=false"}
		}
	}
	if d := diagnose.Diagnose(w.Facts); has(d.Findings, rules.LeaseUnrenewed) {
		t.Error("leader election is disabled: got leader-lease-not-renewed, want none")
	}
}
