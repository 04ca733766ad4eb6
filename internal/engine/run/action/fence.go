package action

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// fencing groups the steps that a resume repeats together, because the host may have come back.
const fencing = "fencing"

// KindRunHook is the Kind of RunHook.
const KindRunHook Kind = "run-hook"

// RunHook runs an operator's command on the step's host, without a shell. A resume may run it again.
type RunHook struct {
	Command []string `json:"command"`
	// Silences is set for a fencing hook, and lists addresses that must not respond afterwards.
	Silences []string `json:"silences,omitempty"`
}

// Kind implements Action.
func (RunHook) Kind() Kind { return KindRunHook }

// Risk implements Action.
func (RunHook) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (RunHook) Traits() Traits { return Traits{Group: fencing} }

// Text implements Action.
func (a RunHook) Text() i18n.Text {
	return i18n.New("action.run-hook", "Run %s", strings.Join(a.Command, " "))
}

func (RunHook) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a RunHook) do(ctx context.Context, _ Env, _ Progress) (any, error) {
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

// KindAwaitNotReady is the Kind of AwaitNotReady.
const KindAwaitNotReady Kind = "await-not-ready"

// AwaitNotReady runs before a fencing hook, so that a node that has recovered is not powered off.
type AwaitNotReady struct {
	Node string `json:"node"`
}

// Kind implements Action.
func (AwaitNotReady) Kind() Kind { return KindAwaitNotReady }

// Risk implements Action.
func (AwaitNotReady) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitNotReady) Traits() Traits { return Traits{Group: fencing} }

// Text implements Action.
func (a AwaitNotReady) Text() i18n.Text {
	return i18n.New("action.await-not-ready", "Verify that %s is not Ready", a.Node)
}

func (AwaitNotReady) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitNotReady) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.retryAPI(ctx, nodesTimeout, func(ctx context.Context, c *client.Client) error {
		o, found, err := c.Object(ctx, edit.Ref{Resource: "nodes", Name: a.Node}.Path())
		if !found || edit.Text(o, "status", "conditions", "type=Ready", "status") == "True" {
			return cmp.Or(err, i18n.Errorf("node %s is Ready, or no longer exists", a.Node))
		}
		return nil
	})
}

// KindProveIdle is the Kind of ProveIdle.
const KindProveIdle Kind = "prove-idle"

// ProveIdle fails if the step's host runs a kubelet or a pod, or has a volume mounted.
type ProveIdle struct{}

// Kind implements Action.
func (ProveIdle) Kind() Kind { return KindProveIdle }

// Risk implements Action.
func (ProveIdle) Risk() Risk { return RiskNone }

// Traits implements Action.
func (ProveIdle) Traits() Traits { return Traits{Group: fencing} }

// Text implements Action.
func (ProveIdle) Text() i18n.Text {
	return i18n.New("action.prove-idle",
		"Verify that neither the kubelet nor any pod is running on this host")
}

func (ProveIdle) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (ProveIdle) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	return nil, nodehealth.Observe(ctx, cluster.Config{}, n).CheckIdle()
}

// KindReleaseNode is the Kind of ReleaseNode.
const KindReleaseNode Kind = "release-node"

// ReleaseNode waits until a fenced node is not Ready, taints it as out of service, force-deletes its
// pods, and waits until its volumes are detached. It deletes the pods itself, because Kubernetes takes
// up to 20s longer and its controllers may be suspended.
type ReleaseNode struct {
	Node string `json:"node"`
	// Silent lists addresses of the host that must not respond.
	Silent []string `json:"silent,omitempty"`
	// SlowDetach is true if Kubernetes may ignore the taint, as versions before 1.26 do. It then detaches
	// volumes only after waiting six minutes for the kubelet to unmount them.
	SlowDetach bool `json:"slowDetach,omitempty"`
}

// Kind implements Action.
func (ReleaseNode) Kind() Kind { return KindReleaseNode }

// Risk implements Action.
func (ReleaseNode) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (ReleaseNode) Traits() Traits {
	return Traits{ChangesCluster: true, Persists: true, NonAtomic: true, Group: fencing}
}

// Text implements Action.
func (a ReleaseNode) Text() i18n.Text {
	return i18n.New("action.release-node",
		"Once %s is not Ready, taint it as out of service, force-delete its pods and wait for its volumes to detach", a.Node)
}

func (a ReleaseNode) taint() EditObjects {
	return EditObjects{[]edit.Edit{nodehealth.Taint(a.Node, true)}}
}

func (a ReleaseNode) done(ctx context.Context, env Env) (State, any, error) {
	state, _, err := a.taint().done(ctx, env)
	return stateOf(state == Yes && env.retryAPI(ctx, 0, a.checkReleased) == nil), nil, err
}

func (a ReleaseNode) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if err := env.retryAPI(ctx, nodesTimeout, a.checkKubeletSilent); err != nil {
		return nil, err
	}
	if err := checkSilent(ctx, a.Silent); err != nil {
		return nil, err
	}
	if _, err := a.taint().do(ctx, env, progress); err != nil {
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
func (a ReleaseNode) checkKubeletSilent(ctx context.Context, c *client.Client) error {
	all, now, err := c.Nodes(ctx)
	for _, n := range all {
		if n.Name == a.Node && (n.Ready || now.Sub(n.Renewed) < leaseDuration/2) {
			return i18n.Errorf("node %s is Ready, or is still renewing its lease", a.Node)
		}
	}
	return err
}

// podsToEvict returns the pods that the taint evicts.
func (a ReleaseNode) podsToEvict(ctx context.Context, c *client.Client) ([]edit.Object, error) {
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
func (a ReleaseNode) checkReleased(ctx context.Context, c *client.Client) error {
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
