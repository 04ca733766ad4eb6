package plan

import (
	"cmp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// The tasks that operate on nodes.
const (
	// TaskRelease releases the pods and volumes of a node that is powered off.
	TaskRelease Task = "release-node"
	// TaskReturn puts a released node back into service.
	TaskReturn Task = "return-node"
	// TaskReplace requests a replacement host for a released node.
	TaskReplace Task = "replace-node"
	// TaskHold suspends evictions.
	TaskHold Task = "hold-evictions"
)

// FailedNode is the node that a task operates on.
type FailedNode struct {
	nodehealth.NodeStatus
	// Host is the node's host, if salvor.yaml lists it. Through is a host with a working API server.
	Host, Through string
	// Kubelet and SSH are addresses at which the node responds while it is running.
	Kubelet, SSH string
	// Gone is true if the operator has confirmed that the node is powered off.
	Gone bool
	// Minor is the cluster's minor version of Kubernetes, or 0 if it is unknown.
	Minor int
}

// Release returns a plan that releases a node's pods and volumes once it is certain that nothing runs
// there. The edits in hold, which suspend evictions, are applied first.
func Release(cfg cluster.Config, n FailedNode, hold []edit.Edit, caseName string, notes []i18n.Text) (Plan, error) {
	var s sequence
	if len(hold) > 0 {
		s.then(n.Through, "evictions", action.EditObjects{Edits: hold})
	}
	release := action.ReleaseNode{Node: n.Name, Silent: []string{n.Kubelet, n.SSH}}
	if n.Minor > 0 && n.Minor < 26 {
		release.SlowDetach = true
		notes = append(notes, i18n.Textf("Kubernetes 1.%d ignores the out-of-service taint, so detaching the node's volumes takes about six minutes.", n.Minor))
	}
	unresponsive := n.State == nodehealth.Silent || n.State == nodehealth.Dead
	switch {
	case n.State == nodehealth.Ready:
		return Plan{}, i18n.Errorf("%w: node %s is Ready; use `kubectl drain` to empty a running node", ErrRefused, n.Name)
	case n.Gone && unresponsive:
		notes = append(notes, i18n.New("warning.node-gone",
			"Salvor cannot confirm that %s is powered off and relies on your statement. If it is still running, two pods will write to the same volume.", n.Name))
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
	case unresponsive:
		return Plan{}, i18n.Errorf("%w: node %s does not respond, but may still be running; set hooks.fence in salvor.yaml, or power it off and pass --powered-off", ErrRefused, n.Name)
	default:
		return Plan{}, i18n.Errorf("%w: node %s is still running, and its pods may be writing data; power it off first, or set hooks.fence in salvor.yaml", ErrRefused, n.Name)
	}
	s.then(n.Through, n.Name, release)
	return Compose(TaskRelease, cfg, caseName, s.steps, append(notes, i18n.New(releasesNode,
		"%[1]s has %[2]d {pod|pods}, which {uses|use} these PVCs: %[3]s. Their emptyDirs will be lost, and pods without a controller will not be recreated. When the node is back, run `salvor workloads nodes return %[1]s`.",
		n.Name, n.Pods, cmp.Or(strings.Join(n.Claims, ", "), "–")))...)
}

// Return returns a plan that untaints a released node once it is Ready and its old pods are gone.
func Return(cfg cluster.Config, n FailedNode, caseName string) (Plan, error) {
	switch {
	case !n.Released:
		return Plan{}, i18n.Errorf("node %s is in service: %w", n.Name, ErrNothingToDo)
	case n.State != nodehealth.Ready:
		return Plan{}, i18n.Errorf("%w: node %s is %s, not Ready", ErrRefused, n.Name, n.State)
	case len(n.Strays) > 0:
		return Plan{}, i18n.Errorf("%w: node %s is still running pods from before its release: %s", ErrRefused, n.Name, strings.Join(n.Strays, ", "))
	}
	var notes []i18n.Text
	if !n.Asked {
		notes = append(notes, i18n.New("warning.node-unasked",
			"%s is Ready, but Salvor could not check whether its old pods are still running.", n.Name))
	}
	return Compose(TaskReturn, cfg, caseName, []Step{step(n.Through, n.Name, action.EditObjects{Edits: []edit.Edit{nodehealth.Taint(n.Name, false)}})}, notes...)
}

// Replace returns a plan that requests a replacement host for a released node.
func Replace(cfg cluster.Config, n FailedNode, caseName string) (Plan, error) {
	switch {
	case len(cfg.Hooks.Replace) == 0:
		return Plan{}, i18n.Errorf("hooks.replace is not set in salvor.yaml (see docs/reference/configuration.md)")
	case !n.Released || n.State == nodehealth.Ready:
		return Plan{}, i18n.Errorf("%w: node %s is Ready or in service; run `salvor workloads nodes release %[2]s` first", ErrRefused, n.Name)
	}
	command, err := n.Fill(cfg.Hooks.Replace)
	if err != nil {
		return Plan{}, err
	}
	return Compose(TaskReplace, cfg, caseName, []Step{step(cmp.Or(cfg.Hooks.Host, n.Through), n.Name, action.RunHook{Command: command})}, i18n.New(replacesNode,
		"The hook may destroy %s, including its local disks.", n.Name))
}

// SuspendEvictions returns a plan that applies edits, and waits until evictions are denied.
func SuspendEvictions(cfg cluster.Config, through string, edits []edit.Edit, caseName string) (Plan, error) {
	var s sequence
	s.then(through, "evictions", action.EditObjects{Edits: edits})
	s.then(through, "evictions", action.AwaitQuarantine{Waves: []quarantine.Wave{quarantine.Evictions}})
	return Compose(TaskHold, cfg, caseName, s.steps, HoldWarning())
}

// HoldWarning returns the warning of a plan that holds evictions.
func HoldWarning() i18n.Text {
	return i18n.New("warning.hold", "Pods will not be evicted from lost nodes until you run `salvor workloads quarantine lift evictions`.")
}
