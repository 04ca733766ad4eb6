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
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// fencing is proven anew by a resume: the machine may be back.
const fencing = "fencing"

// KindRunHook names RunHook.
const KindRunHook Kind = "run-hook"

// RunHook runs a command of the operator's on the step's host, without a shell. A resume may
// run it once more.
type RunHook struct {
	Command []string `json:"command"`
	// Silences are addresses that must not answer afterwards: it is a fence.
	Silences []string `json:"silences,omitempty"`
}

// Kind implements Action.
func (RunHook) Kind() Kind { return KindRunHook }

// Risk implements Action.
func (RunHook) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (RunHook) Traits() Traits { return Traits{Whole: fencing} }

// Text implements Action.
func (a RunHook) Text() i18n.Text { return i18n.New("action.run-hook", strings.Join(a.Command, " ")) }

func (RunHook) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a RunHook) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	said, err := operate.RunHook(ctx, a.Command)
	if err != nil {
		return nil, err
	}
	return note{said}, until(ctx, 10*time.Second, func(ctx context.Context) error { return silent(ctx, a.Silences) })
}

func silent(ctx context.Context, addresses []string) error {
	all := map[string]string{}
	for _, a := range addresses {
		all[a] = a
	}
	for address := range nodehealth.Listen(ctx, all) {
		return i18n.Errorf("the machine is not off: %s answers", address)
	}
	return ctx.Err()
}

// KindAwaitNotReady names AwaitNotReady.
const KindAwaitNotReady Kind = "await-not-ready"

// AwaitNotReady stands before a fence: a node that has come back is not switched off.
type AwaitNotReady struct {
	Node string `json:"node"`
}

// Kind implements Action.
func (AwaitNotReady) Kind() Kind { return KindAwaitNotReady }

// Risk implements Action.
func (AwaitNotReady) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitNotReady) Traits() Traits { return Traits{Whole: fencing} }

// Text implements Action.
func (a AwaitNotReady) Text() i18n.Text { return i18n.New("action.await-not-ready", a.Node) }

func (AwaitNotReady) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitNotReady) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.askAPI(ctx, nodesLimit, func(ctx context.Context, c *kube.Client) error {
		o, there, err := c.Object(ctx, edit.Ref{Resource: "nodes", Name: a.Node}.Path())
		if !there || edit.Text(o, "status", "conditions", "type=Ready", "status") == "True" {
			return cmp.Or(err, i18n.Errorf("node %s is Ready, or no node any more", a.Node))
		}
		return nil
	})
}

// KindProveIdle names ProveIdle.
const KindProveIdle Kind = "prove-idle"

// ProveIdle fails unless the step's host runs neither a kubelet nor a pod, and has no
// volume mounted.
type ProveIdle struct{}

// Kind implements Action.
func (ProveIdle) Kind() Kind { return KindProveIdle }

// Risk implements Action.
func (ProveIdle) Risk() Risk { return RiskNone }

// Traits implements Action.
func (ProveIdle) Traits() Traits { return Traits{Whole: fencing} }

// Text implements Action.
func (ProveIdle) Text() i18n.Text { return i18n.New("action.prove-idle") }

func (ProveIdle) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (ProveIdle) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	return nil, nodehealth.Look(ctx, cluster.Config{}, n).Idle()
}

// KindReleaseNode names ReleaseNode.
const KindReleaseNode Kind = "release-node"

// ReleaseNode waits until a fenced node is not Ready, taints it as out of service, deletes
// its pods by force and waits until its volumes are detached. It deletes them itself, since
// Kubernetes takes up to 20 s longer and may be held.
type ReleaseNode struct {
	Node string `json:"node"`
	// Silent are addresses of the machine that must not answer.
	Silent []string `json:"silent,omitempty"`
}

// Kind implements Action.
func (ReleaseNode) Kind() Kind { return KindReleaseNode }

// Risk implements Action.
func (ReleaseNode) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (ReleaseNode) Traits() Traits {
	return Traits{Changes: true, Lasts: true, Partly: true, Whole: fencing}
}

// Text implements Action.
func (a ReleaseNode) Text() i18n.Text { return i18n.New("action.release-node", a.Node) }

func (a ReleaseNode) taint() EditObjects {
	return EditObjects{[]edit.Edit{nodehealth.Taint(a.Node, true)}}
}

func (a ReleaseNode) done(ctx context.Context, env Env) (State, any, error) {
	state, _, err := a.taint().done(ctx, env)
	return stateOf(state == Yes && env.askAPI(ctx, 0, a.free) == nil), nil, err
}

func (a ReleaseNode) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if err := env.askAPI(ctx, nodesLimit, a.notReady); err != nil {
		return nil, err
	}
	if err := silent(ctx, a.Silent); err != nil {
		return nil, err
	}
	if _, err := a.taint().do(ctx, env, progress); err != nil {
		return nil, err
	}
	return nil, env.askAPI(ctx, nodesLimit, func(ctx context.Context, c *kube.Client) error {
		pods, err := a.pods(ctx, c)
		for _, p := range pods {
			err = errors.Join(err, forceDelete(ctx, c, p))
		}
		return cmp.Or(err, a.free(ctx, c))
	})
}

// notReady demands that nobody hears of the kubelet; one that calls itself unwell lives.
func (a ReleaseNode) notReady(ctx context.Context, c *kube.Client) error {
	all, now, err := c.Nodes(ctx)
	for _, n := range all {
		if n.Name == a.Node && (n.Ready || now.Sub(n.Renewed) < leaseLimit/2) {
			return i18n.Errorf("node %s is Ready, or renews its lease", a.Node)
		}
	}
	return err
}

// pods are those that the taint drives away.
func (a ReleaseNode) pods(ctx context.Context, c *kube.Client) ([]edit.Object, error) {
	all, err := c.List(ctx, "/api/v1/pods?fieldSelector="+url.QueryEscape("spec.nodeName="+a.Node))
	return slices.DeleteFunc(all, func(p edit.Object) bool {
		return edit.Get(p, "metadata", "deletionTimestamp") == nil && slices.ContainsFunc(edit.List(p, "spec", "tolerations"), func(t any) bool {
			key, effect := edit.Text(t, "key"), edit.Text(t, "effect")
			return (key == "" || key == nodehealth.OutOfService) && (effect == "" || effect == "NoExecute")
		})
	}), err
}

func forceDelete(ctx context.Context, c *kube.Client, pod edit.Object) error {
	at := edit.Ref{Resource: "pods", Namespace: edit.Text(pod, "metadata", "namespace"), Name: edit.Text(pod, "metadata", "name")}
	// By its uid: its successor has the same name.
	_, err := c.Do(ctx, http.MethodDelete, at.Path(), edit.Object{"gracePeriodSeconds": 0, "preconditions": edit.Object{"uid": edit.Text(pod, "metadata", "uid")}}, nil)
	return err
}

func (a ReleaseNode) free(ctx context.Context, c *kube.Client) error {
	pods, err := a.pods(ctx, c)
	if err != nil || len(pods) > 0 {
		return cmp.Or(err, i18n.Errorf("%d pods are still there", len(pods)))
	}
	attached, err := c.List(ctx, "/apis/storage.k8s.io/v1/volumeattachments")
	for _, v := range attached {
		if edit.Text(v, "spec", "nodeName") == a.Node {
			return i18n.Errorf("volume %s is still attached: does its driver run, is storage in quarantine?", edit.Text(v, "spec", "source", "persistentVolumeName"))
		}
	}
	return err
}
