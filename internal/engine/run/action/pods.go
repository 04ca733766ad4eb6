package action

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube"
)

const (
	// heldUpLimit is how long a kubelet may take by itself to say of pods whose
	// containers are ready that they are: it looks every 10 s.
	heldUpLimit = 25 * time.Second
	// freshLimit is how long one that was started anew may take for it.
	freshLimit = 60 * time.Second
	// kubeletConf holds a kubelet's own credentials where it is told no others.
	kubeletConf = "/etc/kubernetes/kubelet.conf"
)

// HeldUp are pods whose containers are ready and that count as unready
// nevertheless: no service leads to them. It happens after a restore, when a
// kubelet goes by what it knows from before.
func HeldUp(list []kube.Pod) []string {
	var out []string
	for _, p := range list {
		if p.Well && !p.Ready {
			out = append(out, p.ID())
		}
	}
	slices.Sort(out)
	return out
}

// Freed is the result of a kubelet's restart for the sake of its pods.
type Freed struct {
	Running
	Pods []string `json:"pods"`
}

// restartHeldUp starts the kubelet anew if pods of its node stay held up, and only
// then.
func (env Env) restartHeldUp(ctx context.Context, patience time.Duration, progress Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	c, err := env.nodeAPI(ctx)
	if err != nil {
		return nil, i18n.Errorf("ask for the pods of %s: %w", n.NodeName(), err)
	}
	defer c.Close()
	var held []string
	free := func(ctx context.Context) error {
		list, err := c.Pods(ctx, n.NodeName())
		if err != nil {
			return err
		}
		if held = HeldUp(list); len(held) > 0 {
			progress(int64(len(list)-len(held)), int64(len(list)), "pods")
			return errors.New("their containers are ready, and they are not: " + strings.Join(held, ", "))
		}
		return nil
	}
	err = until(ctx, patience, free)
	switch {
	case err == nil:
		return note{"no pod is held up, so that the kubelet runs on"}, nil
	case ctx.Err() != nil || len(held) == 0:
		return nil, i18n.Errorf("ask for the pods of %s: %w", n.NodeName(), err)
	}
	were := held
	started, err := env.restartKubelet(ctx)
	if err != nil {
		return nil, err
	}
	if err := until(ctx, freshLimit, free); err != nil {
		return nil, i18n.Errorf("the kubelet was started anew for pods that are held up: %w", err)
	}
	r, _ := started.(Running)
	return Freed{r, were}, nil
}

// nodeAPI asks the API as this machine may: through its own API server, or as its
// kubelet does.
func (env Env) nodeAPI(ctx context.Context) (*kube.Client, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	if n.API != "" && n.Kubeconfig != "" {
		return kube.Open(n.Kubeconfig, n.API)
	}
	path := kubeletConf
	if p, err := node.Kubelet(ctx, n); err == nil && p.Running {
		path = toldConfig(p.PID, path)
	}
	return kube.Open(path, "")
}

// toldConfig gives the kubeconfig that a kubelet was started with.
func toldConfig(pid int, otherwise string) string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return otherwise
	}
	words := strings.Split(string(b), "\x00")
	for i, w := range words {
		name, value, told := strings.Cut(w, "=")
		if name != "--kubeconfig" {
			continue
		}
		if !told && i+1 < len(words) {
			value = words[i+1]
		}
		if value != "" {
			return value
		}
	}
	return otherwise
}

// KindRestartKubelet names RestartKubelet.
const KindRestartKubelet Kind = "restart-kubelet"

// RestartKubelet starts the kubelet of the step's host anew and waits until it
// is well; pods run on meanwhile.
type RestartKubelet struct {
	// HeldUp has it started anew only if pods of its node stay unready although
	// their containers are ready.
	HeldUp bool `json:"heldUp,omitempty"`
}

// Kind implements Action.
func (RestartKubelet) Kind() Kind { return KindRestartKubelet }

// Risk implements Action.
func (RestartKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartKubelet) Traits() Traits { return Traits{Spare: Dispensable, Minor: true} }

// Text implements Action.
func (a RestartKubelet) Text() i18n.Text {
	if a.HeldUp {
		return i18n.New("action.restart-kubelet-held-up")
	}
	return i18n.New("action.restart-kubelet")
}

// done: a kubelet that was started anew may be so again.
func (RestartKubelet) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a RestartKubelet) undo() []Action { return []Action{a} }

func (a RestartKubelet) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if a.HeldUp {
		return env.restartHeldUp(ctx, heldUpLimit, progress)
	}
	return env.restartKubelet(ctx)
}
