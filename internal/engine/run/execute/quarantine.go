package execute

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/client"
)

type awaitQuarantine struct{ action.AwaitQuarantine }

func (awaitQuarantine) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a awaitQuarantine) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.retryAPI(ctx, editTimeout, func(ctx context.Context, c *client.Client) error {
		for _, w := range a.Waves {
			enforced, err := c.EnforcesQuarantine(ctx, w.Name(), string(w))
			deniedByOtherPolicy := a.Lifted && refusedByPolicy(err)
			switch {
			case err != nil && !deniedByOtherPolicy:
				return err
			case enforced && a.Lifted:
				return i18n.Errorf("the policy %s is still enforced", w.Name())
			case !enforced && !a.Lifted:
				return i18n.Errorf("the policy %s is not enforced; check that the admission plugin ValidatingAdmissionPolicy is enabled", w.Name())
			}
		}
		return nil
	})
}

type recordPods struct{ action.RecordPods }

func (a recordPods) done(context.Context, Env) (action.State, any, error) {
	recorded, err := exists(a.Out)
	return stateOf(recorded), nil, err
}

// do keeps an existing record, because its pods may have been terminated since.
func (a recordPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if recorded, err := exists(a.Out); recorded || err != nil {
		return nil, err
	}
	b, err := a.describe(ctx, env)
	if err = errors.Join(err, durable.MakeDir(filepath.Dir(a.Out))); err != nil {
		return nil, err
	}
	return nil, durable.WriteFile(a.Out, b, 0o600)
}

// describe asks the runtime about the pods. If that has stopped with the kubelet, it returns what their processes show.
func (a recordPods) describe(ctx context.Context, env Env) ([]byte, error) {
	c, err := env.runtime(ctx)
	if err == nil {
		defer c.Close()
		var b []byte
		if b, err = c.Describe(ctx, a.UIDs); err == nil {
			return b, nil
		}
	}
	pods, procErr := node.PodsOfProcesses(node.PodLogDir)
	if procErr != nil {
		return nil, err
	}
	byUID := map[string][]any{}
	for _, p := range pods {
		if slices.Contains(a.UIDs, p.UID) {
			byUID[p.UID] = []any{map[string]any{"status": p}}
		}
	}
	return json.MarshalIndent(byUID, "", "  ")
}
