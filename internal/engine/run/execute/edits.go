package execute

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Edited is the result of EditObjects.
type Edited struct {
	// Left lists the fields that were left as they are, because another client changed them.
	Left []string `json:"left,omitempty"`
}

type editObjects struct{ action.EditObjects }

func (a editObjects) done(ctx context.Context, env Env) (action.State, any, error) {
	c, err := env.api()
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	var out Edited
	for _, e := range a.Edits {
		if _, due, err := out.pending(ctx, c, e); err != nil || due {
			return action.No, nil, err
		}
	}
	return action.Yes, out, nil
}

// pending reports whether an edit still has to be applied. It returns the current object, with the
// edit applied if it is a Change. Once a Change is done, it adds the conflicting fields to r.Left.
func (r *Edited) pending(ctx context.Context, c *client.Client, e edit.Edit) (o edit.Object, due bool, err error) {
	o, found, err := c.Object(ctx, e.Object.Path())
	switch {
	case err != nil || !found:
		return nil, e.Op == edit.Add, err
	case e.Op != edit.Change:
		// A Park is due while the object matches the edit, and an Add while it does not. An Add is
		// also due if the existing object is being deleted.
		beingDeleted := e.Op == edit.Add && edit.Get(o, "metadata", "deletionTimestamp") != nil
		return o, e.Matches(o) == (e.Op == edit.Park) || beingDeleted, nil
	}
	due, conflicts := e.Apply(o)
	if !due {
		for _, field := range conflicts {
			r.Left = append(r.Left, e.Object.String()+" "+field)
		}
	}
	return o, due, nil
}

// editTimeout is how long one edit may take, allowing for finalizers and conflicting writes.
const editTimeout = 30 * time.Second

func (a editObjects) do(ctx context.Context, env Env, progress Progress) (any, error) {
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var out Edited
	for i, e := range a.Edits {
		if err := cmp.Or(checkPVCUnused(ctx, c, e), checkPodNetworkFree(ctx, c, e)); err != nil {
			return nil, err
		}
		if err := retry(ctx, editTimeout, func(ctx context.Context) error { return out.apply(ctx, c, e) }); err != nil {
			return nil, i18n.Errorf("%s %s: %w", e.Op, e.Object, err)
		}
		progress.count(int64(i+1), int64(len(a.Edits)), "objects")
	}
	return out, nil
}

// checkPVCUnused refuses to park a PVC that a pod uses, because it would stay Terminating until the
// pod is gone. A PVC that the edit leaves alone may be in use.
func checkPVCUnused(ctx context.Context, c *client.Client, e edit.Edit) error {
	if e.Op != edit.Park || e.Object.Resource != "persistentvolumeclaims" {
		return nil
	}
	if _, due, err := new(Edited).pending(ctx, c, e); !due {
		return err
	}
	pods, err := c.List(ctx, edit.Ref{Resource: "pods", Namespace: e.Object.Namespace}.Collection())
	for _, p := range pods {
		if slices.ContainsFunc(edit.List(p, "spec", "volumes"), func(v any) bool { return edit.Text(v, "persistentVolumeClaim", "claimName") == e.Object.Name }) {
			return i18n.Errorf("pod %s uses the PVC %s; scale its workload to 0, or delete the pod", edit.Text(p, "metadata", "name"), e.Object.Name)
		}
	}
	return err
}

// checkPodNetworkFree refuses to add a Node whose pod network another Node has been given since the plan was made.
func checkPodNetworkFree(ctx context.Context, c *client.Client, e edit.Edit) error {
	if len(e.PodNetworks()) == 0 {
		return nil
	}
	if _, due, err := new(Edited).pending(ctx, c, e); !due {
		return err
	}
	nodes, _, err := c.Nodes(ctx)
	for _, n := range nodes {
		if n.Name != e.Object.Name && e.TakesPodNetwork(n.PodNetworks) {
			return i18n.Errorf("the Node %s now has the pod network of %s; run `salvor recover` for a new plan", n.Name, e.Object.Name)
		}
	}
	return err
}

// apply performs an edit if it is pending, and then checks that it has taken effect.
func (r *Edited) apply(ctx context.Context, c *client.Client, e edit.Edit) error {
	o, due, err := r.pending(ctx, c, e)
	if err != nil || !due {
		return err
	}
	options := client.WriteOptions{Manager: "salvor"}
	switch e.Op {
	case edit.Add:
		_, _, err = c.Create(ctx, e.Object.Collection(), edit.WithoutServerFields(e.Body), options)
	case edit.Park:
		err = c.Delete(ctx, e.Object.Path(), edit.Text(o, "metadata", "uid"), edit.Text(o, "metadata", "resourceVersion"))
	case edit.Change:
		_, _, err = c.Replace(ctx, e.Object.Path(), o, options)
	}
	if err != nil {
		return err
	}
	if o, due, err = r.pending(ctx, c, e); due && err == nil {
		err = i18n.Errorf("the edit has not taken effect (finalizers: %v)", edit.Get(o, "metadata", "finalizers"))
	}
	return err
}

type awaitField struct{ action.AwaitField }

func (a awaitField) await(ctx context.Context, env Env, limit time.Duration) error {
	var final error
	err := env.retryAPI(ctx, limit, func(ctx context.Context, c *client.Client) error {
		o, _, err := c.Object(ctx, a.Object.Path())
		value, field := edit.Text(o, a.Path...), strings.Join(a.Path, ".")
		switch {
		case err != nil || value == a.Value:
			return err
		case slices.Contains(a.Final, value):
			final = i18n.Errorf("%s has %s %q, which is final", a.Object, field, value)
			return nil
		}
		return i18n.Errorf("%s has %s %q", a.Object, field, value)
	})
	return cmp.Or(final, err)
}

func (a awaitField) done(ctx context.Context, env Env) (action.State, any, error) {
	return stateOf(a.await(ctx, env, 0) == nil), nil, nil
}

func (a awaitField) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, a.await(ctx, env, apiTimeout)
}

func stateOf(done bool) action.State {
	if done {
		return action.Yes
	}
	return action.No
}
