package run

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node"
)

func TestIntegrationFailedStartUndoesItsStops(t *testing.T) {
	type needs = []plan.StepID
	for name, c := range map[string]struct {
		scenario           diagnose.Scenario
		stop, fails, start needs
		running, undone    bool
	}{
		"a start":             {diagnose.Stopped, nil, needs{"stop"}, needs{"fails"}, true, true},
		"a rebuild":           {diagnose.MajorityLost, nil, needs{"stop"}, needs{"fails"}, false, false},
		"an unprepared start": {diagnose.Stopped, nil, needs{"stop"}, needs{"prepare"}, false, false},
		"nothing was stopped": {diagnose.Stopped, needs{"fails"}, nil, needs{"fails"}, true, false},
	} {
		x := twoHosts(t)
		x.serves()
		start := action.StartMember{Member: "m1", InitialCluster: cluster.InitialCluster(x.cfg.Members)}
		x.p.Config, x.p.Scenario = x.cfg, c.scenario
		x.p.Steps = []plan.Step{
			{ID: "stop", Host: "a", Action: action.StopMember{Member: "m1"}, Needs: c.stop},
			{ID: "fails", Host: "b", Action: action.StartMember{Member: "not configured"}, Needs: c.fails},
			{ID: "prepare", Host: "a", Action: action.Wake{}, Needs: needs{"fails"}},
			{ID: "start", Host: "a", Action: start, Needs: c.start},
		}
		r := x.runner()
		x.asResume(r)
		var stopped *Stopped
		if err := r.Run(t.Context(), x.p); !errors.As(err, &stopped) || stopped.Step != "fails" {
			t.Fatalf("Run returned %v, want it to stop at the failing step", err)
		}
		if p, err := node.Process(x.cfg.Members[0]); err != nil || p.Running != c.running {
			t.Errorf("%s: got running = %t (%v), want %t", name, p.Running, err, c.running)
		}
		if undone := strings.Contains(stopped.advice.String(), "runs again"); undone != c.undone {
			t.Errorf("%s: got the advice %q, want it to report a restart: %t", name, stopped.advice, c.undone)
		}
		env := execute.Env{Config: x.cfg, Host: "a", CaseDir: x.at("a", "case")}
		if _, err := execute.Do(t.Context(), permit.Grant(), env, action.StopMember{Member: "m1"}, nil); err != nil {
			t.Fatal(err)
		}
	}
}
