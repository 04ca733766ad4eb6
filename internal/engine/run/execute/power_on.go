package execute

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

type switchOn struct{ action.SwitchOn }

func (a switchOn) done(ctx context.Context, _ Env) (action.State, any, error) {
	return stateOf(a.answers(ctx)), nil, nil
}

func (a switchOn) answers(ctx context.Context) bool {
	return nodehealth.Probe(ctx, map[string]string{"sshd": a.Address})["sshd"]
}

func (a switchOn) do(ctx context.Context, _ Env, _ Progress) (any, error) {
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
	return note{output}, retry(ctx, action.BootTimeout, func(ctx context.Context) error {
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

type awaitBoot struct{ action.AwaitBoot }

func (a awaitBoot) done(ctx context.Context, env Env) (action.State, any, error) {
	if operate.ShuttingDown(ctx) {
		return action.No, nil, nil
	}
	return rebootedState(a.BootSession)
}

func (awaitBoot) do(context.Context, Env, Progress) (any, error) {
	return nil, i18n.Errorf("the host has not rebooted")
}

type wake struct{ action.Wake }

func (wake) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (wake) do(ctx context.Context, env Env, _ Progress) (any, error) {
	err := operate.CancelSwitchOff(ctx)
	for _, role := range append([]cluster.Role{action.RoleEtcd, action.RoleKubelet}, cluster.Roles()...) {
		for _, c := range env.componentsWithRole(role) {
			if c.Run.Systemd != "" {
				err = errors.Join(err, operate.WakeUnit(ctx, c.Run.Systemd))
			}
		}
	}
	return nil, err
}

type awaitPods struct{ action.AwaitPods }

func (awaitPods) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a awaitPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	startedEarlier := func(container any) bool {
		started, _ := time.Parse(time.RFC3339, edit.Text(container, "state", "running", "startedAt"))
		return started.Before(a.Since)
	}
	return nil, env.retryAPI(ctx, action.BootTimeout, func(ctx context.Context, c *client.Client) error {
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
