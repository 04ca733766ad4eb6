package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// Refill is a machine that gets files back.
type Refill struct {
	Host  string
	Files []hostfiles.Entry
	// Kubelet tells that one runs there: it would start an etcd without data as soon as
	// it finds its manifest.
	Kubelet bool
	// Units tells that its members' units are there, and would start as soon as they have their files.
	Units bool
}

// PutBack makes the plan that writes files onto machines.
func PutBack(cfg cluster.Config, all []Refill, caseName string) (Plan, error) {
	var steps []Step
	for _, r := range all {
		h, _ := cfg.Host(r.Host)
		files := slices.Clone(r.Files)
		slices.SortStableFunc(files, func(a, b hostfiles.Entry) int { return manifestsLast(a.Path) - manifestsLast(b.Path) })
		put := action.PutFiles{Files: files, From: BroughtTo(h, caseName), Aside: filepath.Join(h.State(), "replaced", caseName)}
		do := []action.Action{put}
		if r.Kubelet {
			do = []action.Action{action.StopKubelet{}, put}
		}
		if i := slices.IndexFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == r.Host && m.Run.Systemd != "" }); i >= 0 && r.Units {
			do = slices.Insert(do, 0, action.Action(action.StopMember{Member: cfg.Members[i].Name}))
		}
		own := OneAfterAnother(r.Host, do...)
		if len(steps) > 0 { // what goes wrong on one machine is seen before the next
			own[0].Needs = []StepID{steps[len(steps)-1].ID}
		}
		steps = append(steps, own...)
	}
	return Compose(TaskPutBack, cfg, caseName, steps)
}

// TaskHoldBack keeps the control plane of a machine from starting, until `salvor recover` joins it.
const TaskHoldBack Task = "hold-back"

// HoldBack makes that plan.
func HoldBack(cfg cluster.Config, host, caseName string) (Plan, error) {
	return Compose(TaskHoldBack, cfg, caseName, disableAll(cfg, []string{host}))
}

// BroughtTo is the folder on a host with what was brought there for a case.
func BroughtTo(h cluster.Host, caseName string) string {
	return filepath.Join(h.Fetched(), caseName)
}

func manifestsLast(path string) int {
	if strings.Contains(path, "/manifests/") {
		return 1
	}
	return 0
}
