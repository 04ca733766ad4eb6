package operate

import (
	"context"
	"errors"
	"net/http"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/node"
)

// kubeletHealth is the kubelet's default health endpoint (KubeletConfiguration.healthzPort).
const kubeletHealth = "http://127.0.0.1:10248/healthz"

const kubeletTimeout = 40 * time.Second

// kubeletUptimeWithoutHealthz is how long a kubelet must have been running to count as healthy if its
// health port is closed. The port can be disabled (healthzPort: 0) or changed.
const kubeletUptimeWithoutHealthz = 10 * time.Second

// RestartKubelet restarts the node's kubelet. Pods keep running.
func RestartKubelet(ctx context.Context, n cluster.Node) error {
	if err := controlKubelet(ctx, n, "restart"); err != nil {
		return i18n.Errorf("restart kubelet: %w", err)
	}
	return nil
}

// StartKubelet starts the node's kubelet, unless it is already running.
func StartKubelet(ctx context.Context, n cluster.Node) error {
	if err := controlKubelet(ctx, n, "start"); err != nil {
		return i18n.Errorf("start kubelet: %w", err)
	}
	return nil
}

// controlKubelet runs `systemctl VERB` for the kubelet's unit, without waiting for the result.
func controlKubelet(ctx context.Context, n cluster.Node, verb string) error {
	name := node.UnitName(n.Unit())
	u, err := node.ShowUnit(ctx, name)
	if err != nil {
		return err
	}
	if u.Load != "" && u.Load != "loaded" {
		return i18n.Errorf("systemd reports unit %s as %s; run `systemctl unmask %s`, or restore the unit file", name, u.Load, name)
	}
	_ = systemctl(ctx, "reset-failed", name) // fails harmlessly if there is nothing to reset
	return systemctl(ctx, verb, "--no-block", name)
}

// StopKubelet stops the node's kubelet. Its pods keep running, but no new ones start.
func StopKubelet(ctx context.Context, n cluster.Node) error {
	if err := stopUnit(ctx, node.UnitName(n.Unit()), 20*time.Second, n.Distribution != ""); err != nil {
		return i18n.Errorf("stop kubelet: %w", err)
	}
	return nil
}

// AwaitKubelet waits until the node's kubelet is running and healthy. It ignores the process oldPID,
// which may still run because systemd has only queued its restart.
func AwaitKubelet(ctx context.Context, n cluster.Node, oldPID int) (cluster.ProcessFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, kubeletTimeout)
	defer cancel()
	begin := time.Now()
	for {
		p, err := node.Kubelet(ctx, n)
		if err != nil {
			return p, i18n.Errorf("wait for kubelet: %w", err)
		}
		if p.Running && p.PID != oldPID {
			err := checkKubeletHealth(ctx)
			if err == nil || errors.Is(err, syscall.ECONNREFUSED) && time.Since(p.Since) > kubeletUptimeWithoutHealthz {
				return p, nil
			}
		}
		if err := wait.Sleep(ctx, 2*pollInterval); err != nil {
			return p, i18n.Errorf("wait for kubelet: after %s, unit %s is %s: %s", kubeletTimeout, n.Unit(), p.Unit,
				node.UnitFatalLogLine(context.WithoutCancel(ctx), n.Unit(), begin))
		}
	}
}

func checkKubeletHealth(ctx context.Context) error {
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
		return errors.Join(i18n.Errorf("the kubelet's health check returned %s", res.Status), res.Body.Close())
	}
	return res.Body.Close()
}
