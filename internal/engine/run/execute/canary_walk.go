package execute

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
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

type walkCanary struct{ action.WalkCanary }

func (walkCanary) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

const (
	// layerTimeout is how long a layer may take to recover on its own. A client that has lost its API
	// server retries after 30s, and the layer before it may just have been restarted.
	layerTimeout   = 35 * time.Second
	restartStagger = 5 * time.Second
	walkTimeout    = 4 * time.Minute
	// noticeTime is how long a layer may fail before the operator is told, because a new Service takes a moment.
	noticeTime = 5 * time.Second
	// readyTimeout is how long a kubelet that works needs to report its node as Ready.
	readyTimeout = 30 * time.Second
)

func (a walkCanary) do(ctx context.Context, env Env, progress Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	c, err := env.nodeAPI(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if a.AwaitsNode {
		for range wait.UpTo(ctx, readyTimeout, retryInterval) {
			if ready, _ := nodeIsReady(ctx, c, n); ready { // skipReason reports an error
				break
			}
		}
	}
	var out action.CanaryWalked
	err = retry(ctx, 10*time.Second, func(ctx context.Context) (err error) {
		out.UntriedText, err = a.skipReason(ctx, c, n)
		out.Untried = out.UntriedText.String()
		return err
	})
	if err != nil || out.Untried != "" {
		return out, err
	}
	if err := placeBinary(a.Program); err != nil {
		return nil, err
	}
	defer os.Remove(a.Program)
	w := walker{walkCanary: a, env: env, node: n, api: c, progress: progress, layers: map[kube.Layer]layerState{}}
	err = retry(ctx, walkTimeout, func(attempt context.Context) error { return w.try(ctx, attempt) })
	if err = cmp.Or(w.hopeless, err); err == nil {
		env.recordNetwork(ctx)
	}
	return w.out, err
}

// walker is a WalkCanary in progress.
type walker struct {
	walkCanary
	env      Env
	node     cluster.Node
	api      *client.Client
	progress Progress

	out         action.CanaryWalked
	layers      map[kube.Layer]layerState
	reconnected bool
	// restartedAt is when a layer's pods were last restarted.
	restartedAt time.Time
	// hopeless is a failure that waiting does not cure.
	hopeless error
}

type layerState struct {
	// brokenSince is later than failingSince if requests have succeeded in between.
	failingSince, brokenSince time.Time
	reported, restarted       bool
}

// try asks the canary once, and restarts what has failed for too long. It returns nil if another try is pointless.
func (w *walker) try(ctx, attempt context.Context) error {
	result, err := w.walk(attempt, w.api, w.node)
	// Waiting does not help if a restart of the network's pods has not, or if there are none.
	if result.Broken == kube.LayerNetwork && w.layers[kube.LayerNetwork].restarted {
		if w.hopeless = w.sandboxFailure(attempt, w.node, w.restartedAt); w.hopeless != nil {
			return nil
		}
	}
	if result.Name != "" && !w.reconnected { // this host can reach a healthy pod
		w.reconnected, w.out.Restarted = true, append(w.out.Restarted, w.env.reconnect(ctx, w.api, w.node)...)
	}
	if result.Name != "" { // an earlier lack of an address must not count against the network
		state := w.layers[kube.LayerNetwork]
		w.layers[kube.LayerNetwork] = layerState{restarted: state.restarted}
	}
	w.out.Way = result.Way
	if err != nil || result.Broken == "" {
		return err
	}
	brokenFor := w.noteFailure(result)
	if layer := w.layerToRestart(result.Broken, brokenFor); layer != "" && !w.layers[layer].restarted {
		err = w.restart(ctx, layer, result.IngressNamespace)
	}
	err = errors.Join(i18n.Errorf("the canary is stuck at %s: %s (restarted: %v)", result.Broken, result.Explain(), w.out.Restarted), err)
	if w.givesUp(result.Broken, brokenFor) && time.Since(w.restartedAt) >= layerTimeout {
		w.hopeless = err
		return nil
	}
	return err
}

// noteFailure returns how long a layer has been broken, and tells the operator once.
func (w *walker) noteFailure(result canary.Result) time.Duration {
	state := w.layers[result.Broken]
	// If only some requests fail, this node's proxy works, and the fault is on another node.
	if state.brokenSince.IsZero() || result.Partly && result.Broken == kube.LayerProxy {
		state.brokenSince = time.Now()
	}
	if state.failingSince = cmp.Or(state.failingSince, state.brokenSince); !state.reported && time.Since(state.failingSince) >= noticeTime {
		state.reported = true
		w.progress(transport.Progress{Obstacle: new(i18n.Textf("the canary is waiting for %s: %s", result.Broken, result.Explain()))})
	}
	w.layers[result.Broken] = state
	return time.Since(state.brokenSince)
}

func (w *walker) restart(ctx context.Context, layer kube.Layer, ingressNamespace string) error {
	pods, err := w.env.restartLayer(ctx, layer, ingressNamespace)
	state := w.layers[layer]
	state.restarted = true
	w.layers[layer], w.out.Restarted = state, append(w.out.Restarted, pods...)
	if len(pods) > 0 {
		w.restartedAt = time.Now()
	}
	return err
}

// givesUp reports whether the last restart that could cure a layer has had its time.
func (a walkCanary) givesUp(broken kube.Layer, brokenFor time.Duration) bool {
	a.Turn = a.LastTurn
	last := a.layerToRestart(broken, walkTimeout)
	return a.Brief && a.layerToRestart(broken, brokenFor-layerTimeout) == last
}

// recordNetwork notes that the runtime's network works. Without the note, a diagnosis only asks for another canary.
func (env Env) recordNetwork(ctx context.Context) {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return
	}
	defer runtime.Close()
	if name := runtime.Network(ctx).Name; name != "" {
		h, _ := env.Config.Host(env.Host)
		_ = durable.WriteFile(cri.TriedNetworkFile(h), []byte(name), 0o600)
	}
}

// sandboxFailure returns the error with which the kubelet has kept failing to give the canary a sandbox since a time.
func (a walkCanary) sandboxFailure(ctx context.Context, n cluster.Node, since time.Time) error {
	var total cluster.SandboxFailure
	log, _ := node.CurrentLog(ctx, n.Unit(), walkTimeout) // it only explains a failure
	for _, f := range logscan.SandboxFailures(log, n.NodeName()) {
		if cause := logscan.SandboxCause(f.Error); cause != "" && f.Last.After(since) && strings.HasPrefix(f.Pod, canary.Namespace+"/"+a.Name) {
			total.Attempts, total.Error = total.Attempts+1, cause
		}
	}
	if !total.Persists() {
		return nil
	}
	return i18n.Errorf("pods get no sandbox: %s", total.Error)
}

// skipReason returns why the canary cannot run on this node, or the zero Text if it can.
func (a walkCanary) skipReason(ctx context.Context, c *client.Client, n cluster.Node) (i18n.Text, error) {
	var service edit.Object
	if _, err := c.Do(ctx, http.MethodGet, canary.Way{Name: a.Name}.AddService().Object.Path(), nil, &service); err != nil {
		return i18n.Text{}, i18n.Errorf("the canary was not started: %w", err)
	}
	if ready, err := nodeIsReady(ctx, c, n); !ready {
		return i18n.Textf("the node is not Ready"), err // the node check reports this
	}
	return i18n.Verbatim(edit.Text(service, "metadata", "annotations", rejectedAnnotation)), nil
}

func nodeIsReady(ctx context.Context, c *client.Client, n cluster.Node) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	object, _, err := c.Object(ctx, edit.Ref{Resource: "nodes", Name: n.NodeName()}.Path())
	return edit.Text(object, "status", "conditions", "type=Ready", "status") == "True", err
}

// layerToRestart returns the layer to restart once broken has failed for the given time, or "".
func (a walkCanary) layerToRestart(broken kube.Layer, brokenFor time.Duration) kube.Layer {
	if broken == kube.LayerDNS || broken == kube.LayerIngress {
		brokenFor -= time.Duration(a.Turn) * restartStagger
	}
	switch {
	case brokenFor < layerTimeout:
		return ""
	case broken == kube.LayerProxy && brokenFor > 2*layerTimeout: // some network plugins replace kube-proxy
		return kube.LayerNetwork
	}
	return broken
}

// walk queries the canary pod on this node. An error is a failure that no layer is to blame for.
func (a walkCanary) walk(ctx context.Context, c *client.Client, n cluster.Node) (canary.Result, error) {
	pods, err := c.List(ctx, "/api/v1/pods?"+url.Values{"resourceVersion": {"0"}, "fieldSelector": {"spec.nodeName=" + n.NodeName()}, "labelSelector": {canary.Label + "=" + a.Name}}.Encode())
	if len(pods) == 0 {
		return canary.Result{}, cmp.Or(err, i18n.Errorf("no canary pod was scheduled on this node; check the controller manager and the scheduler"))
	}
	ip, state := edit.Text(pods[0], "status", "podIP"), edit.Get(pods[0], "status", "containerStatuses", "name=canary", "state")
	switch {
	case ip == "" && state != nil:
		why := i18n.Textf("the pod has no IP address")
		return canary.Result{Broken: kube.LayerNetwork, Why: why.String(), WhyText: why}, nil
	case edit.Get(state, "running") == nil:
		return canary.Result{}, i18n.Errorf("the canary pod is not running: %v", state)
	}
	return canary.Ask(ctx, net.JoinHostPort(ip, strconv.Itoa(canary.Port))), nil
}

// restartLayer restarts this host's pods that implement a network layer, and returns their names.
func (env Env) restartLayer(ctx context.Context, layer kube.Layer, ingressNamespace string) ([]string, error) {
	central := regexp.MustCompile("typha|central|master|operator|controller|apiserver|-db") // network pods that serve all nodes
	return env.restartPods(ctx, func(p cri.RunningPod) bool {
		sharedByAllNodes := layer == kube.LayerNetwork && central.MatchString(p.Name)
		otherIngress := layer == kube.LayerIngress && p.Namespace != ingressNamespace
		return !sharedByAllNodes && kube.LayerOf(p.Namespace, p.Name) == layer && !otherIngress
	})
}

// reconnect restarts the pods that their own host has no route to, if their restart policy is Always.
// It is best effort, because the canary and the verdict check the result.
func (env Env) reconnect(ctx context.Context, c *client.Client, n cluster.Node) []string {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return nil
	}
	defer runtime.Close()
	queryCtx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	addresses, _ := runtime.Addresses(queryCtx)
	pods, _ := c.List(queryCtx, "/api/v1/pods?fieldSelector="+url.QueryEscape("spec.restartPolicy=Always,spec.nodeName="+n.NodeName()))
	unroutable := wait.Parallel(pods, func(p edit.Object) string { // the UID, or "" if there is a route
		uid := edit.Text(p, "metadata", "uid")
		if addresses[uid] != "" && hasNoRoute(queryCtx, addresses[uid]) {
			return uid
		}
		return ""
	})
	names, _ := env.restartPods(ctx, func(p cri.RunningPod) bool { return p.UID != "" && slices.Contains(unroutable, p.UID) })
	return names
}

// hasNoRoute dials the discard port of an IP address. A refused connection shows that there is a route.
func hasNoRoute(ctx context.Context, ip string) bool {
	conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, "tcp", net.JoinHostPort(ip, "9"))
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.EHOSTUNREACH)
}

// restartPods stops the matching pods on this host, except static pods, for the kubelet to restart.
func (env Env) restartPods(ctx context.Context, matches func(cri.RunningPod) bool) (names []string, err error) {
	c, err := env.runtime(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	all, err := c.Pods(ctx)
	for _, p := range all {
		if !p.Static && matches(p) {
			names, err = append(names, p.Namespace+"/"+p.Name), errors.Join(err, operate.StopPod(ctx, c, p.Pod, 10*time.Second))
		}
	}
	return names, err
}

// placeBinary links or copies the running Salvor binary to path.
func placeBinary(path string) error {
	executable, err := os.Executable()
	if err = errors.Join(err, durable.MakeDir(filepath.Dir(path))); err != nil {
		return err
	}
	if err := os.Link(executable, path); err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	b, err := os.ReadFile(executable)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, b, 0o700)
}
