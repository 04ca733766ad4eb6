package execute

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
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
	started, err := env.restartKubelet(ctx, action.Bypass{})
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

type restartKubelet struct{ action.RestartKubelet }

// done always returns No, because another restart is harmless.
func (restartKubelet) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a restartKubelet) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if a.OnlyIfPodsStuck {
		return env.restartIfPodsStuck(ctx, stuckPodsTimeout, progress)
	}
	return env.restartKubelet(ctx, a.Bypass)
}
