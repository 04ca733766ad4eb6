package action

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
)

// KindDeployAgent is the Kind of DeployAgent.
const KindDeployAgent Kind = "deploy-agent"

// DeployAgent applies the objects that run the agent in a managed cluster.
type DeployAgent struct {
	// Settings is the SHA-256 digest of the agent's image name and files.
	Settings string `json:"settings"`
	// Previous is the digest of the settings that a rollback restores. Without it, a rollback deletes the agent.
	Previous string `json:"previous,omitempty"`
	// From is the directory with the settings, each named by its digest.
	From string `json:"from"`
}

// Kind implements Action.
func (DeployAgent) Kind() Kind { return KindDeployAgent }

// Risk implements Action.
func (DeployAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (DeployAgent) Traits() Traits { return Traits{Persists: true, NonAtomic: true} }

// Text implements Action.
func (DeployAgent) Text() i18n.Text {
	return i18n.New("action.deploy-agent",
		"Apply Deployment salvor/salvor-agent, its Secret and read-only RBAC")
}

func (a DeployAgent) undo() []Action {
	if a.Previous == "" {
		return []Action{UndeployAgent{}}
	}
	return []Action{DeployAgent{Settings: a.Previous, From: a.From}}
}

func (a DeployAgent) done(ctx context.Context, env Env) (State, any, error) {
	return env.checkDeployed(ctx, func(d agentdeploy.Deployed) bool { return d.Intact && d.Digest() == a.Settings })
}

func (a DeployAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

// KindUndeployAgent is the Kind of UndeployAgent.
const KindUndeployAgent Kind = "undeploy-agent"

// UndeployAgent deletes the agent's Deployment and its other objects, except for the namespace.
type UndeployAgent struct{}

// Kind implements Action.
func (UndeployAgent) Kind() Kind { return KindUndeployAgent }

// Risk implements Action.
func (UndeployAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (UndeployAgent) Traits() Traits { return Traits{Persists: true} }

// Text implements Action.
func (UndeployAgent) Text() i18n.Text {
	return i18n.New("action.undeploy-agent",
		"Delete Deployment salvor/salvor-agent, its Secret and RBAC")
}

func (UndeployAgent) done(ctx context.Context, env Env) (State, any, error) {
	return env.checkDeployed(ctx, func(d agentdeploy.Deployed) bool { return len(d.Owned) == 0 })
}

func (UndeployAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

func (env Env) checkDeployed(ctx context.Context, isDone func(agentdeploy.Deployed) bool) (State, any, error) {
	state := No
	err := env.withDeployed(ctx, func(_ context.Context, _ *client.Client, d agentdeploy.Deployed) error {
		if isDone(d) {
			state = Yes
		}
		return nil
	})
	return state, nil, err
}
