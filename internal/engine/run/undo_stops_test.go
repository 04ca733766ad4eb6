package run

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node"
)

func TestIntegrationFailedStartUndoesItsStops(t *testing.T) {
	for scenario, wantRunning := range map[diagnose.Scenario]bool{diagnose.Stopped: true, diagnose.MajorityLost: false} {
		x := twoHosts(t)
		x.serves()
		start := action.StartMember{Member: "m1", InitialCluster: cluster.InitialCluster(x.cfg.Members)}
		x.p.Config, x.p.Scenario = x.cfg, scenario
		x.p.Steps = []plan.Step{
			{ID: "stop", Host: "a", Action: action.StopMember{Member: "m1"}},
			{ID: "fails", Host: "b", Action: action.StartMember{Member: "not configured"}, Needs: []plan.StepID{"stop"}},
			{ID: "start", Host: "a", Action: start, Needs: []plan.StepID{"fails"}},
		}
		r := x.runner()
		x.asResume(r)
		var stopped *Stopped
		if err := r.Run(t.Context(), x.p); !errors.As(err, &stopped) || stopped.Step != "fails" {
			t.Fatalf("Run returned %v, want it to stop at the failing step", err)
		}
		if p, err := node.Process(x.cfg.Members[0]); err != nil || p.Running != wantRunning {
			t.Errorf("%s: got running = %t (%v), want %t", scenario, p.Running, err, wantRunning)
		}
		env := action.Env{Config: x.cfg, Host: "a", CaseDir: x.at("a", "case")}
		if _, err := action.Do(t.Context(), permit.Grant(), env, action.StopMember{Member: "m1"}, nil); err != nil {
			t.Fatal(err)
		}
	}
}
