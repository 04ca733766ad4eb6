package plan

import (
	"cmp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// The tasks on nodes.
const (
	// TaskRelease takes pods and volumes from a node that is off.
	TaskRelease Task = "release-node"
	// TaskReturn takes it into service again.
	TaskReturn Task = "return-node"
	// TaskReplace orders another machine for it.
	TaskReplace Task = "replace-node"
	// TaskHold holds evictions.
	TaskHold Task = "hold-evictions"
)

// Down is a node that a task is about.
type Down struct {
	nodehealth.Machine
	// Host is its machine, if salvor.yaml has it; Through is one whose API server answers.
	Host, Through string
	// Kubelet and SSH are addresses at which it answers while it runs.
	Kubelet, SSH string
	// Gone is the operator's word that it is off.
	Gone bool
}

// Release makes the plan that frees what a node holds, after the proof that nothing runs
// there. Hold are edits to make first.
func Release(cfg cluster.Config, n Down, hold []edit.Edit, caseName string, notes []i18n.Text) (Plan, error) {
	var s sequence
	if len(hold) > 0 {
		s.then(n.Through, "evictions", action.EditObjects{Edits: hold})
	}
	release := action.ReleaseNode{Node: n.Name, Silent: []string{n.Kubelet, n.SSH}}
	switch quiet := n.State == nodehealth.Silent || n.State == nodehealth.Dead; {
	case n.State == nodehealth.Ready:
		return Plan{}, i18n.Errorf("%w: node %s is Ready; `kubectl drain` empties a node that lives", ErrRefused, n.Name)
	case n.Gone && quiet:
		notes = append(notes, i18n.New("warning.node-gone", n.Name))
	case len(cfg.Hooks.Fence) > 0:
		command, err := n.Fill(cfg.Hooks.Fence)
		if err != nil {
			return Plan{}, err
		}
		s.then(n.Through, n.Name, action.AwaitNotReady{Node: n.Name})
		s.then(cmp.Or(cfg.Hooks.Host, n.Through), n.Name, action.RunHook{Command: command, Silences: release.Silent})
	case n.State == nodehealth.Stopped:
		s.then(n.Host, n.Name, action.ProveIdle{})
		release.Silent = nil
	case quiet:
		return Plan{}, i18n.Errorf("%w: node %s is silent, which does not prove that it is off. Set hooks.fence in salvor.yaml, or switch it off and add --gone", ErrRefused, n.Name)
	default:
		return Plan{}, i18n.Errorf("%w: node %s still runs, and its pods may write. Switch it off first, or set hooks.fence in salvor.yaml", ErrRefused, n.Name)
	}
	s.then(n.Through, n.Name, release)
	return Compose(TaskRelease, cfg, caseName, s.steps, append(notes, i18n.New("warning.release", n.Name, n.Pods, cmp.Or(strings.Join(n.Claims, ", "), "–")))...)
}

// Return makes the plan that takes the taint from a node that is back and clean.
func Return(cfg cluster.Config, n Down, caseName string) (Plan, error) {
	switch {
	case !n.Released:
		return Plan{}, i18n.Errorf("node %s is in service: %w", n.Name, ErrNothingToDo)
	case n.State != nodehealth.Ready:
		return Plan{}, i18n.Errorf("%w: node %s is %s, not ready", ErrRefused, n.Name, n.State)
	case len(n.Strays) > 0:
		return Plan{}, i18n.Errorf("%w: node %s still runs pods from before: %s", ErrRefused, n.Name, strings.Join(n.Strays, ", "))
	}
	var notes []i18n.Text
	if !n.Asked {
		notes = append(notes, i18n.New("warning.node-unasked", n.Name))
	}
	return Compose(TaskReturn, cfg, caseName, []Step{step(n.Through, n.Name, action.EditObjects{Edits: []edit.Edit{nodehealth.Taint(n.Name, false)}})}, notes...)
}

// Replace makes the plan that orders another machine for a node that was released.
func Replace(cfg cluster.Config, n Down, caseName string) (Plan, error) {
	switch {
	case len(cfg.Hooks.Replace) == 0:
		return Plan{}, i18n.Errorf("salvor.yaml has no hooks.replace (docs/CONFIG.md)")
	case !n.Released || n.State == nodehealth.Ready:
		return Plan{}, i18n.Errorf("%w: node %s is Ready or in service; `salvor nodes release %[2]s` comes first", ErrRefused, n.Name)
	}
	command, err := n.Fill(cfg.Hooks.Replace)
	if err != nil {
		return Plan{}, err
	}
	return Compose(TaskReplace, cfg, caseName, []Step{step(cmp.Or(cfg.Hooks.Host, n.Through), n.Name, action.RunHook{Command: command})}, i18n.New("warning.replace", n.Name))
}

// Hold makes the plan that holds evictions.
func Hold(cfg cluster.Config, through string, edits []edit.Edit, caseName string) (Plan, error) {
	var s sequence
	s.then(through, "evictions", action.EditObjects{Edits: edits})
	s.then(through, "evictions", action.AwaitQuarantine{Waves: []quarantine.Wave{quarantine.Evictions}})
	return Compose(TaskHold, cfg, caseName, s.steps, i18n.New("warning.hold"))
}
