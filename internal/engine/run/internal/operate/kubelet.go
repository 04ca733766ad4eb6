package operate

import (
	"context"
	"errors"
	"net/http"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// kubeletHealth is where a kubelet says how it is
// (KubeletConfiguration.healthzPort).
const kubeletHealth = "http://127.0.0.1:10248/healthz"

// kubeletLimit is how long a kubelet may take until it says that it is well.
const kubeletLimit = 40 * time.Second

// kubeletQuiet is how long a kubelet that says nothing on that port must have
// run to count as well: the port can be switched off (healthzPort: 0) or moved.
const kubeletQuiet = 10 * time.Second

// RestartKubelet starts the node's kubelet anew. Pods run on meanwhile.
func RestartKubelet(ctx context.Context, n cluster.Node) error {
	return kubelet(ctx, n, "restart")
}

// StartKubelet starts the node's kubelet; one that runs is left alone.
func StartKubelet(ctx context.Context, n cluster.Node) error {
	return kubelet(ctx, n, "start")
}

func kubelet(ctx context.Context, n cluster.Node, verb string) error {
	name := node.UnitName(n.Unit())
	u, err := node.AskUnit(ctx, name)
	if err != nil {
		return i18n.Errorf("%s kubelet: %w", verb, err)
	}
	if u.Load != "" && u.Load != "loaded" {
		return i18n.Errorf("%s kubelet: systemd says that unit %s is %s: `systemctl unmask %s`, or put it back", verb, name, u.Load, name)
	}
	_ = systemctl(ctx, "reset-failed", name) // nothing to reset is no error worth a word
	if err := systemctl(ctx, verb, "--no-block", name); err != nil {
		return i18n.Errorf("%s kubelet: %w", verb, err)
	}
	return nil
}

// StopKubelet stops the node's kubelet. Its pods run on; no other begins.
func StopKubelet(ctx context.Context, n cluster.Node) error {
	if err := stopUnit(ctx, node.UnitName(n.Unit()), 20*time.Second); err != nil {
		return i18n.Errorf("stop kubelet: %w", err)
	}
	return nil
}

// AwaitKubelet waits until the node's kubelet runs and says that it is well.
func AwaitKubelet(ctx context.Context, n cluster.Node) (cluster.ProcessFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, kubeletLimit)
	defer cancel()
	begin := time.Now()
	for {
		p, err := node.Kubelet(ctx, n)
		if err != nil {
			return p, i18n.Errorf("await kubelet: %w", err)
		}
		if p.Running {
			err := kubeletWell(ctx)
			if err == nil || errors.Is(err, syscall.ECONNREFUSED) && time.Since(p.Since) > kubeletQuiet {
				return p, nil
			}
		}
		if err := sleep(ctx, 2*look); err != nil {
			return p, i18n.Errorf("await kubelet: after %s unit %s is %s: %s", kubeletLimit, n.Unit(), p.Unit,
				node.UnitLastWords(context.WithoutCancel(ctx), n.Unit(), begin))
		}
	}
}

// kubeletWell asks the kubelet how it is.
func kubeletWell(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, kubeletHealth, nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return errors.Join(errors.New("the kubelet says "+res.Status), res.Body.Close())
	}
	return res.Body.Close()
}
