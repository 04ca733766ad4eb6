package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

type readdressObjects struct{ action.ReaddressObjects }

// done always returns No, because nothing shows which configuration a kube-proxy pod has read.
func (readdressObjects) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a readdressObjects) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.retryAPI(ctx, apiTimeout, func(ctx context.Context, c *client.Client) error {
		if _, err := a.update(ctx, c, "kube-system", "kubeadm-config"); err != nil {
			return err
		}
		if _, err := a.update(ctx, c, "kube-public", "cluster-info"); err != nil { // the controller manager signs it again
			return err
		}
		endpointMoved, err := a.update(ctx, c, "kube-system", "kube-proxy")
		if err != nil {
			return err
		}
		return a.restartProxies(ctx, c, endpointMoved)
	})
}

// update changes a ConfigMap, if it exists, and reports whether it has a new address.
func (a readdressObjects) update(ctx context.Context, c *client.Client, namespace, name string) (moved bool, err error) {
	ref := edit.Ref{Resource: "configmaps", Namespace: namespace, Name: name}
	o, _, err := c.Object(ctx, ref.Path())
	data, _ := edit.Get(o, "data").(edit.Object)
	changed := false
	for key := range data {
		old := edit.Text(data, key)
		text := a.Moves.Replace(old)
		data[key] = text
		changed = changed || text != old
		moved = moved || a.Moves.Reverse().Mentioned(text) // also true if an earlier attempt changed it
	}
	if changed {
		_, _, err = c.Replace(ctx, ref.Path(), o, client.WriteOptions{Manager: "salvor"})
	}
	if err != nil {
		return false, i18n.Errorf("change the addresses in %s: %w", ref, err)
	}
	return moved, nil
}

// restartProxies deletes all kube-proxy pods, or those on moved nodes. kube-proxy reads its
// kubeconfig and its node's address only when it starts.
func (a readdressObjects) restartProxies(ctx context.Context, c *client.Client, all bool) error {
	ref := edit.Ref{Resource: "pods", Namespace: "kube-system"}
	pods, err := c.List(ctx, ref.Collection())
	if err != nil {
		return err
	}
	for _, p := range pods {
		ip := edit.Text(p, "status", "hostIP")
		onMovedNode := a.Moves.Mentioned(ip) || a.Moves.Reverse().Mentioned(ip)
		isProxy := edit.Text(p, "metadata", "labels", "k8s-app") == "kube-proxy" && edit.Get(p, "metadata", "deletionTimestamp") == nil
		if !isProxy || !all && !onMovedNode {
			continue
		}
		ref.Name = edit.Text(p, "metadata", "name")
		if err := c.Delete(ctx, ref.Path(), edit.Text(p, "metadata", "uid"), edit.Text(p, "metadata", "resourceVersion")); err != nil {
			return i18n.Errorf("delete %s: %w", ref, err)
		}
	}
	return nil
}
