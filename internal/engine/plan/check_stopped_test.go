package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestCheckRequiresTheStopOfTheFilesOwner(t *testing.T) {
	cfg := stories.Serving().Facts.Config
	m2 := cfg.Members[1]
	for _, a := range []action.Action{
		action.SetAside{From: m2.DataDir, To: "/aside"},
		action.SetAside{From: m2.DataDir + "/member", To: "/aside"},
		action.PutInPlace{From: "/new", To: m2.DataDir},
		action.Salvage{DB: m2.DB()},
		action.Salvage{DB: "/copy.db", WALDir: m2.WAL()},
		action.CopyFiles{FromHost: m2.Host, From: m2.DB(), To: "/copy.db"},
	} {
		for _, stopped := range cfg.Members[:2] {
			p := plan.Plan{Config: cfg, Steps: []plan.Step{
				{ID: "stop", Host: stopped.Host, Action: action.StopMember{Member: stopped.Name}},
				{ID: "use", Host: m2.Host, Action: a, Needs: []plan.StepID{"stop"}},
			}}
			if err, safe := p.Check(), stopped.Name == m2.Name; (err == nil) != safe {
				t.Errorf("%+v after the stop of %s: got %v, want accepted = %t", a, stopped.Name, err, safe)
			}
		}
	}
}
