package execute

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

type runHook struct{ action.RunHook }

func (runHook) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a runHook) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	output, err := operate.RunHook(ctx, a.Command)
	if err != nil {
		return nil, err
	}
	return note{output}, retry(ctx, 10*time.Second, func(ctx context.Context) error { return checkSilent(ctx, a.Silences) })
}

func checkSilent(ctx context.Context, addresses []string) error {
	all := map[string]string{}
	for _, a := range addresses {
		all[a] = a
	}
	for address := range nodehealth.Probe(ctx, all) {
		return i18n.Errorf("the host is not powered off: %s still responds", address)
	}
	return ctx.Err()
}

type awaitNotReady struct{ action.AwaitNotReady }

func (awaitNotReady) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a awaitNotReady) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.retryAPI(ctx, nodesTimeout, func(ctx context.Context, c *client.Client) error {
		o, found, err := c.Object(ctx, edit.Ref{Resource: "nodes", Name: a.Node}.Path())
		if !found || edit.Text(o, "status", "conditions", "type=Ready", "status") == "True" {
			return cmp.Or(err, i18n.Errorf("node %s is Ready, or no longer exists", a.Node))
		}
		return nil
	})
}

type proveIdle struct{ action.ProveIdle }

func (proveIdle) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (proveIdle) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	return nil, nodehealth.Observe(ctx, cluster.Config{}, n).CheckIdle()
}

type releaseNode struct{ action.ReleaseNode }

func (a releaseNode) taint() action.EditObjects {
	return action.EditObjects{Edits: []edit.Edit{nodehealth.Taint(a.Node, true)}}
}

func (a releaseNode) done(ctx context.Context, env Env) (action.State, any, error) {
	state, _, err := editObjects{a.taint()}.done(ctx, env)
	return stateOf(state == action.Yes && env.retryAPI(ctx, 0, a.checkReleased) == nil), nil, err
}

func (a releaseNode) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if err := env.retryAPI(ctx, nodesTimeout, a.checkKubeletSilent); err != nil {
		return nil, err
	}
	if err := checkSilent(ctx, a.Silent); err != nil {
		return nil, err
	}
	if _, err := (editObjects{a.taint()}).do(ctx, env, progress); err != nil {
		return nil, err
	}
	timeout := nodesTimeout
	if a.SlowDetach {
		timeout += 6 * time.Minute
	}
	return nil, env.retryAPI(ctx, timeout, func(ctx context.Context, c *client.Client) error {
		pods, err := a.podsToEvict(ctx, c)
		for _, p := range pods {
			err = errors.Join(err, forceDelete(ctx, c, p))
		}
		return cmp.Or(err, a.checkReleased(ctx, c))
	})
}

// checkKubeletSilent requires the kubelet to have stopped reporting. One that reports NotReady is still running.
func (a releaseNode) checkKubeletSilent(ctx context.Context, c *client.Client) error {
	all, now, err := c.Nodes(ctx)
	for _, n := range all {
		if n.Name == a.Node && (n.Ready || now.Sub(n.Renewed) < leaseDuration/2) {
			return i18n.Errorf("node %s is Ready, or is still renewing its lease", a.Node)
		}
	}
	return err
}

// podsToEvict returns the pods that the taint evicts.
func (a releaseNode) podsToEvict(ctx context.Context, c *client.Client) ([]edit.Object, error) {
	all, err := c.List(ctx, "/api/v1/pods?fieldSelector="+url.QueryEscape("spec.nodeName="+a.Node))
	toleratesTaint := func(toleration any) bool {
		key, effect := edit.Text(toleration, "key"), edit.Text(toleration, "effect")
		return (key == "" || key == nodehealth.OutOfService) && (effect == "" || effect == "NoExecute")
	}
	return slices.DeleteFunc(all, func(p edit.Object) bool {
		return edit.Get(p, "metadata", "deletionTimestamp") == nil && slices.ContainsFunc(edit.List(p, "spec", "tolerations"), toleratesTaint)
	}), err
}

func forceDelete(ctx context.Context, c *client.Client, pod edit.Object) error {
	ref := edit.Ref{Resource: "pods", Namespace: edit.Text(pod, "metadata", "namespace"), Name: edit.Text(pod, "metadata", "name")}
	// Match the UID, because the replacement pod may have the same name.
	_, err := c.Do(ctx, http.MethodDelete, ref.Path(), edit.Object{"gracePeriodSeconds": 0, "preconditions": edit.Object{"uid": edit.Text(pod, "metadata", "uid")}}, nil)
	return err
}

// checkReleased returns an error while the node has pods to evict or attached volumes.
func (a releaseNode) checkReleased(ctx context.Context, c *client.Client) error {
	pods, err := a.podsToEvict(ctx, c)
	if err != nil || len(pods) > 0 {
		return cmp.Or(err, i18n.Errorf("pods still on the node: %d", len(pods)))
	}
	attached, err := c.List(ctx, "/apis/storage.k8s.io/v1/volumeattachments")
	for _, v := range attached {
		if edit.Text(v, "spec", "nodeName") == a.Node {
			return i18n.Errorf("volume %s is still attached; check that its driver is running and that storage is not quarantined", edit.Text(v, "spec", "source", "persistentVolumeName"))
		}
	}
	return err
}
