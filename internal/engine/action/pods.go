package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindRestartKubelet is the Kind of RestartKubelet.
const KindRestartKubelet Kind = "restart-kubelet"

// RestartKubelet restarts the kubelet on the step's host and waits until it is healthy. Pods keep
// running.
type RestartKubelet struct {
	// OnlyIfPodsStuck restarts the kubelet only if pods on its node stay unready although their containers are
	// ready.
	OnlyIfPodsStuck bool `json:"heldUp,omitempty"`
	// Bypass, if set, lets the kubelet start pods without delay while the API is down.
	Bypass Bypass `json:"bypass,omitzero"`
	// EndsBypass marks the later restart that returns the kubelet to the load balancer.
	EndsBypass bool `json:"endsBypass,omitempty"`
}

// Kind implements Action.
func (RestartKubelet) Kind() Kind { return KindRestartKubelet }

// Risk implements Action.
func (RestartKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a RestartKubelet) Traits() Traits {
	t := Traits{Optional: AlwaysOptional, Minor: true, MayStart: KubeletMembers, NonAtomic: !a.Bypass.IsZero()}
	if a.EndsBypass || !a.Bypass.IsZero() {
		t.Group = "bypass" // a reboot ends it early, so a resume sets it up again
	}
	return t
}

// Text implements Action.
func (a RestartKubelet) Text() i18n.Text {
	if a.OnlyIfPodsStuck {
		return i18n.New("action.restart-kubelet-held-up",
			"Restart the kubelet if its pods stay NotReady although their containers are ready; pods keep running")
	}
	if a.EndsBypass {
		return i18n.New("action.restart-kubelet-balancer", "Restart the kubelet to use the load balancer again")
	}
	return a.Bypass.describe(i18n.New("action.restart-kubelet", "Restart the kubelet; pods keep running"))
}

func (a RestartKubelet) undo() []Action {
	if a.EndsBypass {
		return nil
	}
	return []Action{RestartKubelet{OnlyIfPodsStuck: a.OnlyIfPodsStuck}}
}
