package run

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
)

// Resuming a plan that only starts members cannot help if one of them keeps exiting.
func TestIntegrationAdviceWhenAStartedMemberExits(t *testing.T) {
	for name, tc := range map[string]struct {
		exits       bool
		change      func(*fixture)
		wantRecover bool
	}{
		"it exits":         {true, func(*fixture) {}, true},
		"it keeps running": {false, func(*fixture) {}, false},
		"in a rollback":    {true, func(x *fixture) { x.p.Undoes = "plan-0" }, false},
		"the plan has data to move": {true, func(x *fixture) {
			x.p.Steps = append(x.p.Steps, plan.Step{ID: "set-aside@b", Host: "b", Needs: []plan.StepID{"fails"},
				Action: action.SetAside{From: x.at("b", "data"), To: x.at("b", "aside")}})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := twoHosts(t)
			x.serves()
			x.p.Config = x.cfg
			x.p.Steps = []plan.Step{
				{ID: "start", Host: "a", Action: action.StartMember{Member: "m1", InitialCluster: cluster.InitialCluster(x.cfg.Members)}},
				{ID: "fails", Host: "a", Action: action.StartMember{Member: "not configured"}, Needs: []plan.StepID{"start"}},
			}
			tc.change(x)
			stop := func() {
				env := execute.Env{Config: x.cfg, Host: "a", CaseDir: x.at("a", "case")}
				if _, err := execute.Do(context.WithoutCancel(t.Context()), permit.Grant(), env, action.StopMember{Member: "m1"}, nil); err != nil {
					t.Error(err)
				}
			}
			defer stop()
			r := x.runner()
			x.asResume(r)
			r.OnUpdate = func(u Update) {
				if tc.exits && u.Event == casefile.EventDone && u.Step.ID == "start" {
					stop()
				}
			}
			var stopped *Stopped
			if err := r.Run(t.Context(), x.p); !errors.As(err, &stopped) {
				t.Fatalf("Run returned %v, want it to stop at a step", err)
			}
			if hint := stopped.Hint().String(); strings.Contains(hint, "salvor recover") != tc.wantRecover {
				t.Errorf("advice: %s; want salvor recover: %t", hint, tc.wantRecover)
			}
		})
	}
}
