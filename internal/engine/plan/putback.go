package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// HostFiles lists the files to restore on one host.
type HostFiles struct {
	Host  string
	Files []hostfiles.Entry
	// HasKubelet is true if a kubelet runs on the host. It would start etcd without data as soon as
	// it found the manifest.
	HasKubelet bool
	// HasUnits is true if the members' systemd units exist. They would start once their files are back.
	HasUnits bool
}

// PutBack returns a plan that restores files on hosts.
func PutBack(cfg cluster.Config, hosts []HostFiles, caseName string) (Plan, error) {
	var steps []Step
	for _, r := range hosts {
		h, _ := cfg.Host(r.Host)
		files := slices.Clone(r.Files)
		slices.SortStableFunc(files, func(a, b hostfiles.Entry) int { return manifestsLast(a.Path) - manifestsLast(b.Path) })
		put := action.PutFiles{Files: files, From: FetchedDir(h, caseName), Aside: replacedDir(h, caseName)}
		actions := []action.Action{put}
		if r.HasKubelet {
			actions = []action.Action{action.StopKubelet{}, put}
		}
		i := slices.IndexFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == r.Host && m.Run.Systemd != "" })
		if i >= 0 && r.HasUnits {
			actions = slices.Insert(actions, 0, action.Action(action.StopMember{Member: cfg.Members[i].Name}))
		}
		hostSteps := OneAfterAnother(r.Host, actions...)
		if len(steps) > 0 { // one host at a time, so that a failure shows before the next
			hostSteps[0].Needs = []StepID{steps[len(steps)-1].ID}
		}
		steps = append(steps, hostSteps...)
	}
	return Compose(TaskPutBack, cfg, caseName, steps)
}

// TaskHoldBack disables the control plane on a host until `salvor recover` joins it to the cluster.
const TaskHoldBack Task = "hold-back"

// HoldBack returns the plan for TaskHoldBack.
func HoldBack(cfg cluster.Config, host, caseName string) (Plan, error) {
	return Compose(TaskHoldBack, cfg, caseName, disableAll(cfg, []string{host}))
}

// FetchedDir returns the directory on a host with the files that were copied there for a case.
func FetchedDir(h cluster.Host, caseName string) string {
	return filepath.Join(h.FetchedPath(), caseName)
}

// manifestsLast is a sort key: a static pod must not start before its other files are back.
func manifestsLast(path string) int {
	if strings.Contains(path, "/manifests/") {
		return 1
	}
	return 0
}
