package action

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// BootTimeout is how long a host may take to boot.
const BootTimeout = 10 * time.Minute

// KindSwitchOn is the Kind of SwitchOn.
const KindSwitchOn Kind = "switch-on"

// SwitchOn runs an operator's power-on command until the other host's sshd responds. The command is
// repeated because a host that is still shutting down ignores it. Without an address, it runs until it
// succeeds once.
type SwitchOn struct {
	Command []string `json:"command"`
	Address string   `json:"address,omitempty"`
}

// Kind implements Action.
func (SwitchOn) Kind() Kind { return KindSwitchOn }

// Risk implements Action.
func (SwitchOn) Risk() Risk { return RiskLow }

// Traits implements Action.
func (SwitchOn) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a SwitchOn) Text() i18n.Text {
	return i18n.New("action.switch-on", "Power on: %s", strings.Join(a.Command, " "))
}

func (a SwitchOn) done(ctx context.Context, _ Env) (State, any, error) {
	return stateOf(a.answers(ctx)), nil, nil
}

func (a SwitchOn) answers(ctx context.Context) bool {
	return nodehealth.Probe(ctx, map[string]string{"sshd": a.Address})["sshd"]
}

func (a SwitchOn) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	output, err := operate.RunHook(ctx, a.Command)
	// Retry for two minutes, because the host's management controller may be starting too.
	for tries := 0; err != nil && tries < 12 && wait.Sleep(ctx, 10*time.Second) == nil; tries++ {
		if a.answers(ctx) {
			return note{"the host is on"}, nil
		}
		output, err = operate.RunHook(ctx, a.Command)
	}
	if err != nil || a.Address == "" {
		return note{output}, err
	}
	lastRun := time.Now()
	return note{output}, retry(ctx, BootTimeout, func(ctx context.Context) error {
		if a.answers(ctx) {
			return nil
		}
		if time.Since(lastRun) > 15*time.Second {
			_, err = operate.RunHook(ctx, a.Command) // some commands fail if the host is already on
			lastRun = time.Now()
		}
		return errors.Join(i18n.Errorf("%s does not respond", a.Address), err)
	})
}

// KindAwaitBoot is the Kind of AwaitBoot.
const KindAwaitBoot Kind = "await-boot"

// AwaitBoot waits until the step's host responds, with a different boot ID if one is given. Its result
// identifies the host's current boot.
type AwaitBoot struct {
	BootSession
}

// Kind implements Action.
func (AwaitBoot) Kind() Kind { return KindAwaitBoot }

// Risk implements Action.
func (AwaitBoot) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitBoot) Traits() Traits { return Traits{Boots: true, Optional: AlwaysOptional} }

// Text implements Action.
func (AwaitBoot) Text() i18n.Text {
	return i18n.New("action.await-boot", "Wait until the host has booted")
}

func (a AwaitBoot) done(ctx context.Context, env Env) (State, any, error) {
	if operate.ShuttingDown(ctx) {
		return No, nil, nil
	}
	return a.BootSession.done(ctx, env)
}

func (AwaitBoot) do(context.Context, Env, Progress) (any, error) {
	return nil, i18n.Errorf("the host has not rebooted")
}

// KindWake is the Kind of Wake.
const KindWake Kind = "wake"

// Wake starts what Halt stopped on the step's host, and cancels a pending power-off.
type Wake struct{}

// Kind implements Action.
func (Wake) Kind() Kind { return KindWake }

// Risk implements Action.
func (Wake) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Wake) Traits() Traits {
	return Traits{Completes: KindAwaitBoot, Optional: AlwaysOptional, MayStart: AllMembers}
}

// Text implements Action.
func (Wake) Text() i18n.Text {
	return i18n.New("action.wake", "Start the kubelet and any stopped control plane components")
}

func (Wake) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (Wake) do(ctx context.Context, env Env, _ Progress) (any, error) {
	err := operate.CancelSwitchOff(ctx)
	for _, role := range append([]cluster.Role{RoleEtcd, RoleKubelet}, cluster.Roles()...) {
		for _, c := range env.componentsWithRole(role) {
			if c.Run.Systemd != "" {
				err = errors.Join(err, operate.WakeUnit(ctx, c.Run.Systemd))
			}
		}
	}
	return nil, err
}

// KindAwaitPods is the Kind of AwaitPods.
const KindAwaitPods Kind = "await-pods"

// AwaitPods waits until the given pods on a node are ready, with containers that started after Since.
// The start time matters because the API shows the status from before the reboot for a while.
type AwaitPods struct {
	Node  string    `json:"node"`
	UIDs  []string  `json:"uids,omitempty"`
	Since time.Time `json:"since"`
}

// Kind implements Action.
func (AwaitPods) Kind() Kind { return KindAwaitPods }

// Risk implements Action.
func (AwaitPods) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitPods) Traits() Traits { return Traits{} }

// Text implements Action.
func (a AwaitPods) Text() i18n.Text {
	return i18n.New("action.await-pods", "Wait until the pods of %s are ready again", a.Node)
}

func (AwaitPods) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	startedEarlier := func(container any) bool {
		started, _ := time.Parse(time.RFC3339, edit.Text(container, "state", "running", "startedAt"))
		return started.Before(a.Since)
	}
	return nil, env.retryAPI(ctx, BootTimeout, func(ctx context.Context, c *client.Client) error {
		pods, err := c.List(ctx, "/api/v1/pods?fieldSelector="+url.QueryEscape("status.phase!=Succeeded,spec.nodeName="+a.Node))
		for _, p := range pods {
			ready := edit.Text(p, "status", "conditions", "type=Ready", "status") == "True"
			isBack := ready && !slices.ContainsFunc(edit.List(p, "status", "containerStatuses"), startedEarlier)
			if !isBack && slices.Contains(a.UIDs, edit.Text(p, "metadata", "uid")) {
				return i18n.Errorf("pod %s/%s is not ready", edit.Text(p, "metadata", "namespace"), edit.Text(p, "metadata", "name"))
			}
		}
		return err
	})
}
