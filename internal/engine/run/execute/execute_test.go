package execute

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

func TestDoRequiresPermit(t *testing.T) {
	path := nodetest.Write(t, filepath.Join(t.TempDir(), "left-by-c1"), "data")
	if _, err := Do(t.Context(), permit.Permit{}, Env{}, action.Discard{Path: path, Case: "c1"}, nil); err == nil || !strings.Contains(err.Error(), "only be performed by a plan runner") {
		t.Errorf("got %v, want a refusal", err)
	}
	wantContent(t, path, "data")
}

// A resume must not skip a check whose result holds only at one point in time.
func TestTransientActionsAreNeverDone(t *testing.T) {
	for _, a := range []action.Action{action.AwaitAPI{}, action.AwaitBalancer{}, action.AwaitNodes{}, action.AwaitNotReady{}, action.AwaitPods{}, action.AwaitQuarantine{}, action.Canary{}, action.CheckImage{}, action.Cordon{},
		action.EndCanary{}, action.ProveIdle{}, action.RestartComponent{}, action.RestartKubelet{}, action.RestartPods{}, action.RunHook{}, action.StartCanary{}, action.SwitchServer{}, action.Wake{}, action.WalkCanary{}} {
		testHost{T: t}.is(a, action.No)
	}
}

// Actions that need a node fail on any other host, and are not reported as done.
func TestNodeActionsFailOnOtherHosts(t *testing.T) {
	m := testHost{t, Env{Host: "stranger", Config: cluster.Config{Members: []cluster.Member{{Name: "m1", Host: "stranger", Run: cluster.Supervisor{StaticPod: "etcd.yaml"}}}}}}
	for _, a := range []action.Action{action.AwaitAPI{}, action.AwaitBalancer{}, action.AwaitField{}, action.AwaitNodes{}, action.AwaitNotReady{}, action.AwaitPods{}, action.AwaitQuarantine{}, action.Cordon{},
		action.DisableComponent{}, action.EditObjects{}, action.EnableComponent{}, action.EndCanary{}, action.MakeObjects{}, action.ProveIdle{}, action.RecordPods{}, action.ReleaseNode{}, action.RestartComponent{},
		action.RestartKubelet{}, action.RestartKubelet{OnlyIfPodsStuck: true}, action.RestartPods{}, action.StartCanary{}, action.StartKubelet{}, action.StopKubelet{}, action.StopMember{Member: "m1"}, action.TakeObjectsBack{}, action.WalkCanary{},
		action.RebindClaims{}, action.AwaitWorkloads{}} {
		m.refuses(a, "host stranger is not a node in salvor.yaml")
		if state, _, err := Done(t.Context(), m.env, a); state == action.Yes || (state == action.Unsure) != (err != nil) {
			t.Errorf("Done(%s) = %s, %v; want No, or Unsure with an error", a.Kind(), state, err)
		}
	}
}

func TestStopMemberTraits(t *testing.T) {
	m, m1 := testHost{T: t}, action.Process{Role: action.RoleEtcd, Member: "m1"}
	m.same("disabled", action.StopMember{Member: "m1"}.Traits(), action.Traits{Stops: m1, Optional: action.OptionalWithQuorum})
	m.same("left enabled", action.StopMember{Member: "m1", Enabled: true}.Traits(), action.Traits{Enables: m1, Optional: action.OptionalWithQuorum})
}
