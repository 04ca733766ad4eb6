package action

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

const (
	// stuckPodsTimeout is how long a kubelet may take to mark a pod as ready once its containers
	// are. It checks every 10s.
	stuckPodsTimeout = 25 * time.Second
	// stuckPodsRestartTimeout is how long that may take after a kubelet restart.
	stuckPodsRestartTimeout = 60 * time.Second
)

// StuckPods returns the pods that are not ready although their containers are, so that no Service
// routes to them. This happens after a restore, when a kubelet relies on status that it cached before.
func StuckPods(list []typed.Pod) []string {
	var out []string
	for _, p := range list {
		if p.ContainersReady && !p.Ready {
			out = append(out, p.ID())
		}
	}
	slices.Sort(out)
	return out
}

// KubeletRestarted is the result of restarting a kubelet because of stuck pods.
type KubeletRestarted struct {
	Running
	Pods []string `json:"pods"`
}

// restartIfPodsStuck restarts the kubelet only if pods on its node are still stuck after the timeout.
func (env Env) restartIfPodsStuck(ctx context.Context, timeout time.Duration, progress Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	c, err := env.nodeAPI(ctx)
	if err != nil {
		return nil, i18n.Errorf("list the pods on %s: %w", n.NodeName(), err)
	}
	defer c.Close()
	var stuck []string
	checkPods := func(ctx context.Context) error {
		list, err := c.Pods(ctx, n.NodeName())
		if err != nil {
			return err
		}
		stuck = StuckPods(list)
		if len(stuck) > 0 {
			progress.count(int64(len(list)-len(stuck)), int64(len(list)), "pods")
			return i18n.Errorf("pods are not ready although their containers are: %s", strings.Join(stuck, ", "))
		}
		return nil
	}
	err = retry(ctx, timeout, checkPods)
	switch {
	case err == nil:
		return note{"no pod is stuck, so the kubelet was not restarted"}, nil
	case ctx.Err() != nil || len(stuck) == 0:
		return nil, i18n.Errorf("list the pods on %s: %w", n.NodeName(), err)
	}
	wereStuck := stuck
	started, err := env.restartKubelet(ctx, Bypass{})
	if err != nil {
		return nil, err
	}
	if err := retry(ctx, stuckPodsRestartTimeout, checkPods); err != nil {
		return nil, i18n.Errorf("wait for stuck pods after restarting the kubelet: %w", err)
	}
	r, _ := started.(Running)
	return KubeletRestarted{r, wereStuck}, nil
}

// nodeAPI returns a client for this host's own API server or, on other nodes, one that uses the
// kubelet's kubeconfig.
func (env Env) nodeAPI(ctx context.Context) (*client.Client, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	if n.HasAPIAccess() {
		return client.ForNode(n)
	}
	path := distro.OfNode(n).Layout("", n).KubeletKubeconfig
	if p, err := node.Kubelet(ctx, n); err == nil && p.Running {
		path = kubeconfigFlag(p.PID, path)
	}
	return client.Open(path, "")
}

// kubeconfigFlag returns the --kubeconfig of a process, or fallback if it has none.
func kubeconfigFlag(pid int, fallback string) string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return fallback
	}
	words := strings.Split(string(b), "\x00")
	for i, w := range words {
		name, value, hasValue := strings.Cut(w, "=")
		if name != "--kubeconfig" {
			continue
		}
		if !hasValue && i+1 < len(words) {
			value = words[i+1]
		}
		if value != "" {
			return value
		}
	}
	return fallback
}

// KindRestartKubelet is the Kind of RestartKubelet.
const KindRestartKubelet Kind = "restart-kubelet"

// RestartKubelet restarts the kubelet on the step's host and waits until it is healthy. Pods keep
// running.
type RestartKubelet struct {
	// OnlyIfPodsStuck restarts the kubelet only if pods on its node stay unready although their containers are
	// ready.
	OnlyIfPodsStuck bool `json:"heldUp,omitempty"`
	// Bypass, if set, lets the kubelet start pods without delay while the API is down.
	Bypass Bypass `json:"bypass,omitzero"`
	// EndsBypass marks the later restart that returns the kubelet to the load balancer.
	EndsBypass bool `json:"endsBypass,omitempty"`
}

// Kind implements Action.
func (RestartKubelet) Kind() Kind { return KindRestartKubelet }

// Risk implements Action.
func (RestartKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a RestartKubelet) Traits() Traits {
	t := Traits{Optional: AlwaysOptional, Minor: true, MayStart: KubeletMembers, NonAtomic: !a.Bypass.IsZero()}
	if a.EndsBypass || !a.Bypass.IsZero() {
		t.Group = "bypass" // a reboot ends it early, so a resume sets it up again
	}
	return t
}

// Text implements Action.
func (a RestartKubelet) Text() i18n.Text {
	if a.OnlyIfPodsStuck {
		return i18n.New("action.restart-kubelet-held-up",
			"Restart the kubelet if its pods stay NotReady although their containers are ready; pods keep running")
	}
	if a.EndsBypass {
		return i18n.New("action.restart-kubelet-balancer", "Restart the kubelet to use the load balancer again")
	}
	return a.Bypass.describe(i18n.New("action.restart-kubelet", "Restart the kubelet; pods keep running"))
}

// done always returns No, because another restart is harmless.
func (RestartKubelet) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a RestartKubelet) undo() []Action {
	if a.EndsBypass {
		return nil
	}
	return []Action{RestartKubelet{OnlyIfPodsStuck: a.OnlyIfPodsStuck}}
}

func (a RestartKubelet) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if a.OnlyIfPodsStuck {
		return env.restartIfPodsStuck(ctx, stuckPodsTimeout, progress)
	}
	return env.restartKubelet(ctx, a.Bypass)
}
