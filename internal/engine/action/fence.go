package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// fencing groups the steps that a resume repeats together, because the host may have come back.
const fencing = "fencing"

// KindRunHook is the Kind of RunHook.
const KindRunHook Kind = "run-hook"

// RunHook runs an operator's command on the step's host, without a shell. A resume may run it again.
type RunHook struct {
	Command []string `json:"command"`
	// Silences is set for a fencing hook, and lists addresses that must not respond afterwards.
	Silences []string `json:"silences,omitempty"`
}

// Kind implements Action.
func (RunHook) Kind() Kind { return KindRunHook }

// Risk implements Action.
func (RunHook) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (RunHook) Traits() Traits { return Traits{Group: fencing} }

// Text implements Action.
func (a RunHook) Text() i18n.Text {
	return i18n.New("action.run-hook", "Run %s", strings.Join(a.Command, " "))
}

// KindAwaitNotReady is the Kind of AwaitNotReady.
const KindAwaitNotReady Kind = "await-not-ready"

// AwaitNotReady runs before a fencing hook, so that a node that has recovered is not powered off.
type AwaitNotReady struct {
	Node string `json:"node"`
}

// Kind implements Action.
func (AwaitNotReady) Kind() Kind { return KindAwaitNotReady }

// Risk implements Action.
func (AwaitNotReady) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitNotReady) Traits() Traits { return Traits{Group: fencing} }

// Text implements Action.
func (a AwaitNotReady) Text() i18n.Text {
	return i18n.New("action.await-not-ready", "Verify that %s is not Ready", a.Node)
}

// KindProveIdle is the Kind of ProveIdle.
const KindProveIdle Kind = "prove-idle"

// ProveIdle fails if the step's host runs a kubelet or a pod, or has a volume mounted.
type ProveIdle struct{}

// Kind implements Action.
func (ProveIdle) Kind() Kind { return KindProveIdle }

// Risk implements Action.
func (ProveIdle) Risk() Risk { return RiskNone }

// Traits implements Action.
func (ProveIdle) Traits() Traits { return Traits{Group: fencing} }

// Text implements Action.
func (ProveIdle) Text() i18n.Text {
	return i18n.New("action.prove-idle",
		"Verify that neither the kubelet nor any pod is running on this host")
}

// KindReleaseNode is the Kind of ReleaseNode.
const KindReleaseNode Kind = "release-node"

// ReleaseNode waits until a fenced node is not Ready, taints it as out of service, force-deletes its
// pods, and waits until its volumes are detached. It deletes the pods itself, because Kubernetes takes
// up to 20s longer and its controllers may be suspended.
type ReleaseNode struct {
	Node string `json:"node"`
	// Silent lists addresses of the host that must not respond.
	Silent []string `json:"silent,omitempty"`
	// SlowDetach is true if Kubernetes may ignore the taint, as versions before 1.26 do. It then detaches
	// volumes only after waiting six minutes for the kubelet to unmount them.
	SlowDetach bool `json:"slowDetach,omitempty"`
}

// Kind implements Action.
func (ReleaseNode) Kind() Kind { return KindReleaseNode }

// Risk implements Action.
func (ReleaseNode) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (ReleaseNode) Traits() Traits {
	return Traits{ChangesCluster: true, Persists: true, NonAtomic: true, Group: fencing}
}

// Text implements Action.
func (a ReleaseNode) Text() i18n.Text {
	return i18n.New("action.release-node",
		"Once %s is not Ready, taint it as out of service, force-delete its pods and wait for its volumes to detach", a.Node)
}
