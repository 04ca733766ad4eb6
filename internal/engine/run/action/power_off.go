package action

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Life is one start of a machine. What is to be stopped in it is done once it is over, so that
// a step that is tried again stops no machine that has come back.
type Life struct {
	Boot string `json:"boot,omitempty"`
}

func (l Life) done(context.Context, Env) (State, any, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	now := Life{strings.TrimSpace(string(id))}
	return stateOf(now != l), now, err
}

// RoleKubelet is for Halt.
const RoleKubelet cluster.Role = "kubelet"

// KindHalt names Halt.
const KindHalt Kind = "halt"

// Halt stops a process of the step's host until the machine, or Wake, starts it. A static
// pod's kubelet has to be halted before.
type Halt struct {
	Life
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (Halt) Kind() Kind { return KindHalt }

// Risk implements Action.
func (Halt) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Halt) Traits() Traits { return Traits{Spare: Dispensable} }

// Text implements Action.
func (a Halt) Text() i18n.Text { return i18n.New("action.halt", a.Role) }

func (a Halt) do(ctx context.Context, env Env, _ Progress) (_ any, err error) {
	for _, c := range env.runs(a.Role) {
		err = errors.Join(err, env.halt(ctx, c))
	}
	return nil, err
}

// runs gives what has a role on this machine.
func (env Env) runs(role cluster.Role) (out []node.Component) {
	n, isNode := env.Config.Node(env.Host)
	for _, m := range env.Config.Members {
		if role == RoleEtcd && m.Host == env.Host {
			c := node.OfMember(m, n)
			c.Run.Systemd = m.Run.Systemd
			out = append(out, c)
		}
	}
	if role == RoleKubelet && isNode {
		return []node.Component{{Run: cluster.Component{Systemd: n.Unit()}}}
	} else if n.Component(role) != (cluster.Component{}) {
		return []node.Component{node.OfNode(n, role)}
	}
	return out
}

func (env Env) halt(ctx context.Context, c node.Component) error {
	if c.Run.StaticPod == "" {
		return operate.HaltUnit(ctx, c.Run.Systemd)
	}
	_, pod, err := c.Manifest()
	if err != nil {
		return err
	}
	runtime, err := env.runtime(ctx)
	if err != nil {
		return err
	}
	defer runtime.Close()
	grace := 5 * time.Second // an API server would wait a minute for its watchers
	if c.Member != nil {
		grace = 20 * time.Second
	}
	return operate.StopPod(ctx, runtime, c.InRuntime(pod), grace)
}

// KindHaltPods names HaltPods.
const KindHaltPods Kind = "halt-pods"

// HaltPods stops pods in their place, after their kubelet. It starts them again.
type HaltPods struct {
	Life
	// Wave is stateless, stateful or system.
	Wave string `json:"wave"`
	// Except are the UIDs of those that stop later. Static pods are left too.
	Except []string `json:"except,omitempty"`
	// Grace bounds the pods' own grace periods.
	Grace cluster.Duration `json:"grace"`
}

// Kind implements Action.
func (HaltPods) Kind() Kind { return KindHaltPods }

// Risk implements Action.
func (HaltPods) Risk() Risk { return RiskLow }

// Traits implements Action.
func (HaltPods) Traits() Traits { return Traits{Spare: Dispensable} }

// Text implements Action.
func (a HaltPods) Text() i18n.Text {
	if a.Wave == "stateful" || a.Wave == "system" {
		return i18n.New("action.halt-pods-" + a.Wave)
	}
	return i18n.New("action.halt-pods")
}

// Killed is the result of HaltPods: those that did not end by themselves.
type Killed struct {
	Pods []string `json:"killed,omitempty"`
}

func (a HaltPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return nil, err
	}
	defer runtime.Close()
	all, err := runtime.Pods(ctx)
	var uids []string
	for _, p := range all {
		if !p.Static && !slices.Contains(a.Except, p.UID) {
			uids = append(uids, p.UID)
		}
	}
	killed, failed := operate.HaltPods(ctx, runtime, uids, time.Duration(a.Grace))
	if a.Wave == "stateful" {
		err = errors.Join(err, operate.Flush(ctx, max(time.Duration(a.Grace), 30*time.Second)))
	}
	return Killed{killed}, errors.Join(err, failed)
}

// KindSwitchOff names SwitchOff.
const KindSwitchOff Kind = "switch-off"

// SwitchOff shuts the step's machine down, some seconds later.
type SwitchOff struct {
	Life
	Reboot bool `json:"reboot,omitempty"`
}

// Kind implements Action.
func (SwitchOff) Kind() Kind { return KindSwitchOff }

// Risk implements Action.
func (SwitchOff) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (SwitchOff) Traits() Traits { return Traits{Spare: Dispensable} }

// Text implements Action.
func (a SwitchOff) Text() i18n.Text {
	if a.Reboot {
		return i18n.New("action.reboot")
	}
	return i18n.New("action.switch-off")
}

func (a SwitchOff) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	if a.Reboot {
		return nil, operate.SwitchOff(ctx, "reboot")
	}
	return nil, operate.SwitchOff(ctx, "poweroff")
}
