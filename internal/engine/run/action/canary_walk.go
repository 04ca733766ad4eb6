package action

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

// KindWalkCanary names WalkCanary.
const KindWalkCanary Kind = "walk-canary"

// WalkCanary has the canary's pod on the step's host walk its way. Where it stays stuck, the
// pods of that layer on this host are started anew, once, through the container runtime:
// no object is deleted. So are pods that have lost their network.
type WalkCanary struct {
	Name string `json:"name"`
	// Program is where Salvor's own is put for the pod meanwhile.
	Program string `json:"program"`
	// Turn staggers the restarts of DNS and ingress, which serve all nodes.
	Turn int `json:"turn,omitempty"`
}

// CanaryWalked is the result of WalkCanary.
type CanaryWalked struct {
	canary.Way
	Restarted []string `json:"restarted,omitempty"`
	// Untried says why the canary could not be tried here.
	Untried string `json:"untried,omitempty"`
}

// Kind implements Action.
func (WalkCanary) Kind() Kind { return KindWalkCanary }

// Risk implements Action.
func (WalkCanary) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a WalkCanary) Traits() Traits {
	return Traits{Asks: cluster.RoleAPIServer, Spare: Dispensable, Minor: true, Whole: a.Name}
}

// Text implements Action.
func (WalkCanary) Text() i18n.Text { return i18n.New("action.walk-canary") }

func (WalkCanary) done(context.Context, Env) (State, any, error) { return No, nil, nil }

const (
	// stuckLimit is how long a layer may take by itself: a client that has lost its API
	// server tries again after half a minute, and its predecessor may have been restarted.
	stuckLimit = 35 * time.Second
	turnGap    = 5 * time.Second
	walkLimit  = 4 * time.Minute
)

func (a WalkCanary) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	c, err := env.nodeAPI(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var out CanaryWalked
	err = until(ctx, 10*time.Second, func(ctx context.Context) (err error) { out.Untried, err = a.untried(ctx, c, n); return err })
	if err != nil || out.Untried != "" {
		return out, err
	}
	if err := placeProgram(a.Program); err != nil {
		return nil, err
	}
	defer os.Remove(a.Program)
	var reconnect sync.Once
	stuck, restarted := map[kube.Layer]time.Time{}, map[kube.Layer]bool{}
	err = until(ctx, walkLimit, func(try context.Context) error {
		w, err := a.walk(try, c, n)
		if w.Name != "" { // this machine reaches a pod that is well
			reconnect.Do(func() { out.Restarted = append(out.Restarted, env.reconnect(ctx, c, n)...) })
		}
		if out.Way = w.Way; err != nil || w.Broken == "" {
			return err
		}
		if w.Partly && w.Broken == kube.LayerProxy { // this node's works: the fault lies with another
			delete(stuck, w.Broken)
		}
		stuck[w.Broken] = cmp.Or(stuck[w.Broken], time.Now())
		if layer := a.suspect(w.Broken, time.Since(stuck[w.Broken])); layer != "" && !restarted[layer] {
			var pods []string
			pods, err = env.restartLayer(ctx, layer, w.IngressNamespace)
			restarted[layer], out.Restarted = true, append(out.Restarted, pods...)
		}
		return errors.Join(i18n.Errorf("the canary is stuck at %s: %s (restarted: %v)", w.Broken, w.Why, out.Restarted), err)
	})
	return out, err
}

func (a WalkCanary) untried(ctx context.Context, c *kube.Client, n cluster.Node) (string, error) {
	var service edit.Object
	if _, err := c.Do(ctx, http.MethodGet, canary.Way{Name: a.Name}.AddService().Object.Path(), nil, &service); err != nil {
		return "", i18n.Errorf("the canary was not started: %w", err)
	}
	own, _, err := c.Object(ctx, edit.Ref{Resource: "nodes", Name: n.NodeName()}.Path())
	if edit.Text(own, "status", "conditions", "type=Ready", "status") != "True" {
		return "the node is not Ready", err // which the check of nodes judges
	}
	return edit.Text(service, "metadata", "annotations", noteRefused), nil
}

// suspect is the layer to start anew when one has been broken for so long.
func (a WalkCanary) suspect(broken kube.Layer, long time.Duration) kube.Layer {
	if broken == kube.LayerDNS || broken == kube.LayerIngress {
		long -= time.Duration(a.Turn) * turnGap
	}
	switch {
	case long < stuckLimit:
		return ""
	case broken == kube.LayerProxy && long > 2*stuckLimit: // some networks do a proxy's work
		return kube.LayerNetwork
	}
	return broken
}

// walk asks this node's pod. An error is no layer's fault.
func (a WalkCanary) walk(ctx context.Context, c *kube.Client, n cluster.Node) (canary.Walked, error) {
	pods, err := c.List(ctx, "/api/v1/pods?"+url.Values{"resourceVersion": {"0"}, "fieldSelector": {"spec.nodeName=" + n.NodeName()}, "labelSelector": {canary.Label + "=" + a.Name}}.Encode())
	if len(pods) == 0 {
		return canary.Walked{}, cmp.Or(err, i18n.Errorf("no pod of the canary's Deployment comes to this node: do the controller manager and the scheduler work?"))
	}
	ip, state := edit.Text(pods[0], "status", "podIP"), edit.Get(pods[0], "status", "containerStatuses", "name=canary", "state")
	switch {
	case ip == "" && state != nil:
		return canary.Walked{Broken: kube.LayerNetwork, Why: "its pod gets no address"}, nil
	case edit.Get(state, "running") == nil:
		return canary.Walked{}, i18n.Errorf("the canary's pod does not run: %v", state)
	}
	return canary.Ask(ctx, net.JoinHostPort(ip, strconv.Itoa(canary.Port))), nil
}

func (env Env) restartLayer(ctx context.Context, layer kube.Layer, ingress string) ([]string, error) {
	central := regexp.MustCompile("typha|central|master|operator|controller|apiserver|-db") // of a network: they serve all nodes
	return env.restartPods(ctx, func(p cri.Running) bool {
		return (layer != kube.LayerNetwork || !central.MatchString(p.Name)) && kube.LayerOf(p.Namespace, p.Name) == layer && (layer != kube.LayerIngress || p.Namespace == ingress)
	})
}

// reconnect restarts the pods to which their own machine has no route, if a kubelet starts
// them again. It does what it can: the canary and the verdict judge.
func (env Env) reconnect(ctx context.Context, c *kube.Client, n cluster.Node) []string {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return nil
	}
	defer runtime.Close()
	asking, cancel := context.WithTimeout(ctx, tryLimit)
	defer cancel()
	addresses, _ := runtime.Addresses(asking)
	pods, _ := c.List(asking, "/api/v1/pods?fieldSelector="+url.QueryEscape("spec.restartPolicy=Always,spec.nodeName="+n.NodeName()))
	var lost sync.Map
	var wg sync.WaitGroup
	for _, p := range pods {
		if uid := edit.Text(p, "metadata", "uid"); addresses[uid] != "" {
			wg.Go(func() {
				conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(asking, "tcp", net.JoinHostPort(addresses[uid], "9"))
				if lost.Store(uid, errors.Is(err, syscall.EHOSTUNREACH)); err == nil {
					_ = conn.Close()
				}
			})
		}
	}
	wg.Wait()
	names, _ := env.restartPods(ctx, func(p cri.Running) bool { is, _ := lost.Load(p.UID); return is == true })
	return names
}

// restartPods ends some of the API's pods on this host, which the kubelet starts again.
func (env Env) restartPods(ctx context.Context, which func(cri.Running) bool) (names []string, err error) {
	c, err := env.runtime(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	all, err := c.Pods(ctx)
	for _, p := range all {
		if !p.Static && which(p) {
			names, err = append(names, p.Namespace+"/"+p.Name), errors.Join(err, operate.StopPod(ctx, c, p.Pod, 10*time.Second))
		}
	}
	return names, err
}

func placeProgram(path string) error {
	own, err := os.Executable()
	if err = errors.Join(err, durable.MakeDir(filepath.Dir(path))); err != nil {
		return err
	}
	if err := os.Link(own, path); err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	b, err := os.ReadFile(own)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, b, 0o700)
}
