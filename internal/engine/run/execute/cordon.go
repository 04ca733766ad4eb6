package execute

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// cordonAnnotation marks the nodes that Salvor has cordoned, so that it uncordons no others.
const cordonAnnotation = "salvor-power/cordoned"

type cordon struct{ action.Cordon }

func (cordon) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a cordon) do(ctx context.Context, env Env, _ Progress) (any, error) {
	var mark any          // the annotation's value; nil removes it
	limit := nodesTimeout // a webhook for nodes may still be starting
	if !a.Lift {
		mark, limit = filepath.Base(env.CaseDir), 5*time.Second
	}
	return nil, env.retryAPI(ctx, limit, func(ctx context.Context, c *client.Client) error {
		all, err := c.List(ctx, "/api/v1/nodes")
		for _, n := range all {
			name, needsPatch := edit.Text(n, "metadata", "name"), edit.Get(n, "spec", "unschedulable") != true
			if a.Lift {
				needsPatch = edit.Get(n, "metadata", "annotations", cordonAnnotation) != nil
			}
			if needsPatch && slices.Contains(a.Nodes, name) {
				_, failed := c.Do(ctx, http.MethodPatch, edit.Ref{Resource: "nodes", Name: name}.Path(),
					edit.Object{"metadata": edit.Object{"annotations": edit.Object{cordonAnnotation: mark}}, "spec": edit.Object{"unschedulable": !a.Lift}}, nil)
				err = errors.Join(err, failed)
			}
		}
		return err
	})
}
