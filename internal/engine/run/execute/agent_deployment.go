package execute

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
)

type deployAgent struct{ action.DeployAgent }

func (a deployAgent) done(ctx context.Context, env Env) (action.State, any, error) {
	return env.checkDeployed(ctx, func(d agentdeploy.Deployed) bool { return d.Intact && d.Digest() == a.Settings })
}

func (a deployAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	var want agentdeploy.Deployment
	path := filepath.Join(a.From, a.Settings)
	if b, err := os.ReadFile(path); err != nil || json.Unmarshal(b, &want) != nil || want.Digest() != a.Settings {
		return nil, i18n.Errorf("%s is missing or has changed: run `salvor protect` again", path)
	}
	return note{"applied"}, env.withDeployed(ctx, func(ctx context.Context, c *client.Client, d agentdeploy.Deployed) error {
		if err := d.CheckNames(); err != nil {
			return err
		}
		for _, o := range want.Objects() {
			if slices.Contains(d.Reused, o.Path) {
				continue // with Salvor's label, UndeployAgent would delete it
			}
			if _, _, err := c.Merge(ctx, o.Path, o.Body, client.WriteOptions{Manager: agentdeploy.FieldManager}); err != nil {
				return err
			}
		}
		return nil
	})
}

type undeployAgent struct{ action.UndeployAgent }

func (undeployAgent) done(ctx context.Context, env Env) (action.State, any, error) {
	return env.checkDeployed(ctx, func(d agentdeploy.Deployed) bool { return len(d.Owned) == 0 })
}

func (undeployAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.withDeployed(ctx, func(ctx context.Context, c *client.Client, d agentdeploy.Deployed) error {
		for _, o := range slices.Backward(d.Owned) {
			// The resourceVersion is no precondition, because controllers keep updating the status.
			options := map[string]any{"preconditions": map[string]any{"uid": edit.Text(o.Body, "metadata", "uid")}}
			if _, err := c.Do(ctx, http.MethodDelete, o.Path, options, nil); err != nil && !client.HasStatus(err, http.StatusNotFound) {
				return err
			}
		}
		return nil
	})
}

// withDeployed reads the agent's objects and passes them to use.
func (env Env) withDeployed(ctx context.Context, use func(context.Context, *client.Client, agentdeploy.Deployed) error) error {
	n, err := env.node()
	if err != nil {
		return err
	}
	return agentdeploy.WithDeployed(ctx, n, use)
}

func (env Env) checkDeployed(ctx context.Context, isDone func(agentdeploy.Deployed) bool) (action.State, any, error) {
	state := action.No
	err := env.withDeployed(ctx, func(_ context.Context, _ *client.Client, d agentdeploy.Deployed) error {
		if isDone(d) {
			state = action.Yes
		}
		return nil
	})
	return state, nil, err
}
