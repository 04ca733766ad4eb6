package action

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// cordonAnnotation marks the nodes that Salvor has cordoned, so that it uncordons no others.
const cordonAnnotation = "salvor-power/cordoned"

// KindCordon is the Kind of Cordon.
const KindCordon Kind = "cordon"

// Cordon cordons the nodes that are schedulable. With Lift, it uncordons the nodes that it cordoned.
type Cordon struct {
	Nodes []string `json:"nodes"`
	Lift  bool     `json:"lift,omitempty"`
}

// Kind implements Action.
func (Cordon) Kind() Kind { return KindCordon }

// Risk implements Action.
func (Cordon) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Cordon) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional}
}

// Text implements Action.
func (a Cordon) Text() i18n.Text {
	if a.Lift {
		return i18n.New("action.uncordon", "Uncordon the nodes that Salvor cordoned, among %s", strings.Join(a.Nodes, ", "))
	}
	return i18n.New("action.cordon", "Cordon %s", strings.Join(a.Nodes, ", "))
}

func (a Cordon) adapt(host string, l Remaining) (Action, string) {
	return a, l.apiHost(host)
}

func (Cordon) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a Cordon) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
