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

// BootSession identifies one boot of a host. An action that embeds it counts as done once the host has
// a different boot ID, so a retried step does not stop a host that has already come back.
type BootSession struct {
	Boot string `json:"boot,omitempty"`
}

func (l BootSession) done(context.Context, Env) (State, any, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	now := BootSession{strings.TrimSpace(string(id))}
	return stateOf(now != l), now, err
}

// RoleKubelet selects the kubelet in Halt.
const RoleKubelet cluster.Role = "kubelet"

// KindHalt is the Kind of Halt.
const KindHalt Kind = "halt"

// Halt stops a component on the step's host until the next boot, or until Wake starts it. For a static
// pod, the kubelet must be halted first.
type Halt struct {
	BootSession
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (Halt) Kind() Kind { return KindHalt }

// Risk implements Action.
func (Halt) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Halt) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a Halt) Text() i18n.Text { return i18n.New("action.halt", "Stop %s", a.Role) }

func (a Halt) do(ctx context.Context, env Env, _ Progress) (_ any, err error) {
	for _, c := range env.componentsWithRole(a.Role) {
		err = errors.Join(err, env.halt(ctx, c))
	}
	return nil, err
}

func (env Env) componentsWithRole(role cluster.Role) (out []node.Component) {
	n, isNode := env.Config.Node(env.Host)
	for _, m := range env.Config.Members {
		if role == RoleEtcd && m.Host == env.Host {
			c := node.OfMember(m, n)
			c.Run.Systemd = m.Run.Systemd
			out = append(out, c)
		}
	}
	switch {
	case role == RoleKubelet && isNode && n.Kubelet != cluster.NoKubelet:
		return []node.Component{{Run: cluster.Component{Systemd: n.Unit()}}}
	case n.Component(role) != (cluster.Component{}):
		return []node.Component{node.OfNode(n, role)}
	}
	return out
}

// halt stops a component's unit or pod without disabling it.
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

// KindHaltPods is the Kind of HaltPods.
const KindHaltPods Kind = "halt-pods"

// HaltPods stops pods without deleting them. The kubelet must be halted first, and starts them again
// when it is back.
type HaltPods struct {
	BootSession
	// Wave is stateless, stateful or system.
	Wave string `json:"wave"`
	// Except lists the UIDs of the pods that a later step stops. Static pods are skipped too.
	Except []string `json:"except,omitempty"`
	// Grace is the upper limit for the pods' own grace periods.
	Grace cluster.Duration `json:"grace"`
}

// Kind implements Action.
func (HaltPods) Kind() Kind { return KindHaltPods }

// Risk implements Action.
func (HaltPods) Risk() Risk { return RiskLow }

// Traits implements Action.
func (HaltPods) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a HaltPods) Text() i18n.Text {
	switch a.Wave {
	case "stateful":
		return i18n.New("action.halt-pods-stateful", "Stop the stateful pods and flush their volumes")
	case "system":
		return i18n.New("action.halt-pods-system", "Stop the storage, network and system pods")
	}
	return i18n.New("action.halt-pods", "Stop the stateless pods")
}

// Killed is the result of HaltPods: the pods that did not exit within their grace period.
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

// KindSwitchOff is the Kind of SwitchOff.
const KindSwitchOff Kind = "switch-off"

// SwitchOff powers off or reboots the step's host after a delay of a few seconds.
type SwitchOff struct {
	BootSession
	Reboot bool `json:"reboot,omitempty"`
}

// Kind implements Action.
func (SwitchOff) Kind() Kind { return KindSwitchOff }

// Risk implements Action.
func (SwitchOff) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (a SwitchOff) Traits() Traits {
	if a.Reboot {
		return Traits{Optional: AlwaysOptional, MayStart: AllMembers}
	}
	return Traits{Optional: AlwaysOptional}
}

// Text implements Action.
func (a SwitchOff) Text() i18n.Text {
	if a.Reboot {
		return i18n.New("action.reboot", "Reboot the host")
	}
	return i18n.New("action.switch-off", "Power off the host")
}

func (a SwitchOff) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	if a.Reboot {
		return nil, operate.SwitchOff(ctx, "reboot")
	}
	return nil, operate.SwitchOff(ctx, "poweroff")
}
