package plan_test

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// silent makes running members fail to respond to Salvor, for the given reason.
func silent(w *stories.World, why cluster.Reason, ns ...string) {
	for _, n := range ns {
		w.Member(n).Live = cluster.WithReason(why, cluster.Unknown[cluster.LiveMember]("some words"))
	}
}

func outcome(f cluster.Facts) (diagnose.Diagnosis, error) {
	d := diagnose.Diagnose(f)
	_, err := plan.Build(f, d, choices())
	return d, err
}

// Running members are restarted only if their port refuses connections or does not respond. After any
// other query failure, they may still be serving.
func TestOnlyUnresponsiveMembersAreRestarted(t *testing.T) {
	for why, hangs := range map[cluster.Reason]bool{
		cluster.ReasonRefused: true, cluster.ReasonSilent: true,
		"": false, cluster.ReasonRejected: false, cluster.ReasonLogin: false, cluster.ReasonCutOff: false, cluster.ReasonDenied: false, cluster.ReasonTooMany: false,
	} {
		w := stories.HealthyControlPlane()
		silent(w, why, "m1", "m2", "m3")
		w.NoEtcd()
		if d, err := outcome(w.Facts); hangs != (err == nil) || !hangs && !errors.Is(err, plan.ErrInsufficientFacts) && !errors.Is(err, plan.ErrRefused) {
			t.Errorf("reason %q: got scenario %s and error %v, want a plan: %t", why, d.Scenario, err, hangs)
		}
	}
}

// An API server is ready only while etcd is serving it, so the members behind it are neither started
// nor stopped, whatever they look like. A member of another cluster is still replaced.
func TestMembersBehindReadyAPIServerAreLeftAlone(t *testing.T) {
	servers := func(w *stories.World, n, list string) {
		seen := w.Kube(n).Running.Value["kube-apiserver"]
		seen.Command = append(seen.Command, "--etcd-servers="+list)
		w.Kube(n).Running.Value["kube-apiserver"] = seen
	}
	stopped := func(w *stories.World, ns ...string) {
		for _, n := range ns {
			w.Member(n).Process = cluster.Is(cluster.ProcessFacts{})
			silent(w, cluster.ReasonRefused, n)
		}
	}
	for name, x := range map[string]struct {
		change func(*stories.World)
		plans  bool
	}{
		"all hang":         {func(w *stories.World) { silent(w, cluster.ReasonSilent, "m1", "m2", "m3") }, false},
		"all seem stopped": {func(w *stories.World) { stopped(w, "m1", "m2", "m3") }, false},
		"all seem lost":    {func(w *stories.World) { w.Gone("m1", "m2", "m3"); w.API("m1").Ready = w.API("m2").Live }, false},
		"one is ready": {func(w *stories.World) {
			silent(w, cluster.ReasonSilent, "m1", "m2", "m3")
			w.NoEtcd()
			w.API("m2").Ready = w.API("m2").Live
		}, false},
		"none is ready":      {func(w *stories.World) { silent(w, cluster.ReasonSilent, "m1", "m2", "m3"); w.NoEtcd() }, true},
		"one of three hangs": {func(w *stories.World) { silent(w, cluster.ReasonSilent, "m3") }, true},
		"it hangs but serves its local API server": {func(w *stories.World) {
			silent(w, cluster.ReasonSilent, "m3")
			servers(w, "m3", "https://127.0.0.1:2379")
		}, false},
		"it seems stopped but serves its API server": {func(w *stories.World) { stopped(w, "m3"); servers(w, "m3", "https://m3:2379") }, false},
		"its API server also uses the others": {func(w *stories.World) {
			stopped(w, "m3")
			servers(w, "m3", "https://m1:2379,https://m2:2379,https://m3:2379")
		}, true},
		"of another cluster": {func(w *stories.World) {
			w.Member("m3").Live.Value.ClusterID, w.Member("m3").Disk.Value.ClusterID = 0xc2, cluster.Is(cluster.ID(0xc2))
			w.Member("m3").Live.Value.Members.Value = w.Member("m3").Live.Value.Members.Value[2:]
			servers(w, "m3", "https://127.0.0.1:2379")
		}, true},
	} {
		w := stories.HealthyControlPlane()
		x.change(w)
		if d, err := outcome(w.Facts); x.plans != (err == nil) {
			t.Errorf("%s: got %s %s and error %v, want a plan: %t", name, d.Scenario, d.Level, err, x.plans)
		}
	}
}
