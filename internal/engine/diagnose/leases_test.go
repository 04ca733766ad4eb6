package diagnose_test

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// TestLeaseLostIsOver: a line of a run that has ended says nothing once its
// component runs again and somebody renews the lease; each of the two alone does
// not take it back.
func TestLeaseLostIsOver(t *testing.T) {
	at := stories.Control().Facts.At
	lost := at.Add(-time.Hour)
	for name, c := range map[string]struct {
		then func(*stories.World)
		want bool
	}{
		"started anew, and the lease is renewed": {nothing, false},
		"not started since": {func(w *stories.World) {
			w.Kube("m2").Running.Value["kube-controller-manager"] = cluster.Seen{PID: 1, Since: lost.Add(-time.Hour)}
		}, true},
		"it has not run for longer than a kubelet waits": {func(w *stories.World) { delete(w.Kube("m2").Running.Value, "kube-controller-manager") }, false},
		"nobody renews": {func(w *stories.World) {
			w.EachObjects(func(o *cluster.APIObjects) { o.Leases.Value[0].Renewed = lost.Add(-time.Second) })
		}, true},
		"who leads is not known": {func(w *stories.World) {
			w.EachObjects(func(o *cluster.APIObjects) { o.Leases = cluster.Unknown[[]cluster.LeaseState]("forbidden") })
		}, true},
		"when it began is not known": {func(w *stories.World) {
			w.Kube("m2").Running = cluster.Unknown[map[string]cluster.Seen]("no /proc")
		}, true},
	} {
		w := stories.Control()
		w.SaidAt("m2", "kube-controller-manager", cluster.SaidLeaseLost, 1, lost)
		w.Kube("m2").Running.Value["kube-controller-manager"] = cluster.Seen{PID: 9, Since: lost.Add(time.Minute)}
		c.then(w)
		if _, ok := find(diagnose.Diagnose(w.Facts), diagnose.LeaseLost); ok != c.want {
			t.Errorf("%s: found %v", name, ok)
		}
	}
}

// TestLeaseLostAMomentAgo: a controller that ended because it lost its lease lies
// until the kubelet starts it again: that is no fault of its own. What does not
// run for another reason is.
func TestLeaseLostAMomentAgo(t *testing.T) {
	for name, c := range map[string]struct {
		ago  time.Duration
		want []diagnose.Code
	}{
		"two minutes ago": {2 * time.Minute, []diagnose.Code{diagnose.LeaseLost}},
		"an hour ago":     {time.Hour, nil},
	} {
		w := stories.Control()
		w.SaidAt("m2", "kube-controller-manager", cluster.SaidLeaseLost, 1, w.Facts.At.Add(-c.ago))
		delete(w.Kube("m2").Running.Value, "kube-controller-manager")
		d := diagnose.Diagnose(w.Facts)
		down, ok := find(d, diagnose.ControllersDown)
		if !ok || !slices.Equal(down.CausedBy, c.want) {
			t.Errorf("%s: %v, %+v, of %v", name, ok, down, codesOf(d))
		}
		want := diagnose.ControllersDown
		if c.want != nil {
			want = c.want[0]
		}
		if d.Cause == nil || d.Cause.Code != want {
			t.Errorf("%s: the cause is %+v", name, d.Cause)
		}
	}
}

// TestLeasesThatMoveOn: a lease that somebody else has taken over is no quarrel,
// and one in restored data, or where nobody elects, is none either.
func TestLeasesThatMoveOn(t *testing.T) {
	w := stories.Control()
	at := w.Facts.At
	w.Objects("m1").Leases.Value[0] = cluster.LeaseState{Name: "kube-controller-manager", Holder: "hm9_gone", Renewed: at.Add(-25 * time.Second)}
	if d := diagnose.Diagnose(w.Facts); has(d.Findings, diagnose.LeadersDisagree) || has(d.Findings, diagnose.LeaseUnrenewed) {
		t.Errorf("a lease that was taken over: %v", codesOf(d))
	}
	w = stories.Control()
	w.EachObjects(func(o *cluster.APIObjects) { o.Leases.Value[0].Renewed = at.Add(-24 * time.Hour) })
	for i, m := range w.Kube("m1").Manifests.Value {
		if m.Pod.Value.Name == "kube-controller-manager" {
			w.Kube("m1").Manifests.Value[i].Pod.Value.Command = []string{"kube-controller-manager", "--leader-elect=false"}
		}
	}
	if d := diagnose.Diagnose(w.Facts); has(d.Findings, diagnose.LeaseUnrenewed) {
		t.Error("a lease that nobody wants is missed")
	}
}
