package operate

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

const (
	// enableTimeout is how long a component may take to start.
	enableTimeout = distro.PodStartTimeout
	// manifestPickupTimeout is how long a kubelet may take to start a manifest before it is restarted.
	// One that waits for an API server, or applies the pod's earlier crash backoff, takes minutes. A
	// healthy one can need two rounds of its housekeeping, which runs every two seconds.
	manifestPickupTimeout = 5 * time.Second
	// kubeletMinUptime is how long a kubelet must have been running before it is restarted, because
	// it may still be initializing.
	kubeletMinUptime = 45 * time.Second
)

// Enable enables a component, and waits until its process has been running for a second and, for an
// etcd member, a client port accepts connections. The manifest is renamed back; an override
// rewrites it and keeps the old one. The kubelet is started if it is stopped, and restarted if it
// ignores the manifest. If the component is already running, Enable only waits for it.
func Enable(ctx context.Context, c node.Component, o Override) (cluster.ProcessFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, enableTimeout)
	defer cancel()
	var facts cluster.ProcessFacts
	var err error
	if c.Run.StaticPod == "" {
		facts, err = startDisabledUnit(ctx, c)
	} else {
		facts, err = startPod(ctx, c, o)
	}
	if err != nil {
		return facts, i18n.Errorf("start %s: %w", c.Name, err)
	}
	return facts, nil
}

// startDisabledUnit enables and starts a component's unit, and waits until its process keeps running.
func startDisabledUnit(ctx context.Context, c node.Component) (cluster.ProcessFacts, error) {
	name := node.UnitName(c.Run.Systemd)
	if err := enableUnit(ctx, name); err != nil {
		return cluster.ProcessFacts{}, err
	}
	_ = systemctl(ctx, "reset-failed", name) // fails harmlessly if there is nothing to reset
	begin := time.Now()
	if err := systemctl(ctx, "start", "--no-block", name); err != nil {
		return cluster.ProcessFacts{}, err
	}
	for {
		u, err := node.ShowUnit(ctx, name)
		if err != nil {
			return cluster.ProcessFacts{}, err
		}
		if u.Active == "failed" || u.Sub == "auto-restart" {
			return cluster.ProcessFacts{Unit: u.Active}, i18n.Errorf("unit %s is %s (%s): %s", name, u.Active, u.Result, node.UnitFatalLogLine(ctx, name, begin))
		}
		traces, err := c.Traces(ctx)
		p := traces.Process
		if err != nil {
			return p, err
		}
		if p.Unit = u.Active; p.Running && time.Since(p.Since) > startStableTime {
			return p, nil
		}
		if err := wait.Sleep(ctx, 4*pollInterval); err != nil {
			return p, i18n.Errorf("unit %s is %s after %s", name, u.Active, enableTimeout)
		}
	}
}

func startPod(ctx context.Context, c node.Component, o Override) (cluster.ProcessFacts, error) {
	m, pod, err := c.Manifest()
	if err != nil {
		return cluster.ProcessFacts{}, err
	}
	if err := enableManifest(m, pod, o); err != nil {
		return cluster.ProcessFacts{}, err
	}
	if u, err := node.ShowUnit(ctx, c.Node.Unit()); err != nil || u.Active != "active" {
		if err := StartKubelet(ctx, c.Node); err != nil {
			return cluster.ProcessFacts{}, err
		}
	}
	var facts cluster.ProcessFacts
	err = node.StartWatch{Program: pod.Name, Kubelet: c.Node.Unit()}.During(ctx, func(ctx context.Context) (err error) {
		facts, err = awaitPod(ctx, c, c.InRuntime(pod))
		return err
	})
	return facts, err
}

// enableManifest moves the manifest into the kubelet's directory, after rewriting it if the override
// requires that. A manifest that is already enabled is moved out before it is rewritten.
func enableManifest(m node.Manifest, pod staticpod.Pod, o Override) error {
	if o.RestoreCase != "" {
		if err := restoreManifest(m, pod, o.RestoreCase); err != nil {
			return err
		}
	}
	if o.InitialCluster == "" && exists(m.Enabled()) {
		return nil
	}
	b, err := staticpod.ReadFile(m.Path())
	if errors.Is(err, os.ErrNotExist) {
		return i18n.Errorf("%w: neither %s nor %s exists; restore the manifest from a backup, or copy it from another host and change the names and addresses in it", node.ErrNoManifest, m.Enabled(), m.Disabled())
	}
	if err != nil {
		return err
	}
	if o.InitialCluster != "" {
		next, same, err := startup.JoinManifest(b, o.InitialCluster)
		if err != nil {
			return err
		}
		if same && exists(m.Enabled()) {
			return nil
		}
		if err := moveOut(m, pod); err != nil {
			return err
		}
		if !same {
			if err := saveOriginal(m, o.Case); err != nil {
				return err
			}
			if err := replaceManifest(m, next); err != nil {
				return err
			}
		}
	}
	return moveIn(m)
}

// restoreManifest undoes a case's changes to the manifest, if there were any.
func restoreManifest(m node.Manifest, pod staticpod.Pod, caseName string) error {
	original, err := staticpod.ReadFile(originalPath(m, caseName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, path := range []string{m.Enabled(), m.Disabled()} {
		if now, err := staticpod.ReadFile(path); err == nil && bytes.Equal(now, original) {
			return nil
		}
	}
	if err := moveOut(m, pod); err != nil {
		return err
	}
	return replaceManifest(m, original)
}

// awaitPod waits for the pod's process, and restarts the kubelet if it does not start the pod.
func awaitPod(ctx context.Context, c node.Component, pod cri.Pod) (cluster.ProcessFacts, error) {
	begin := time.Now()
	var seenPIDs []int
	for {
		p, err := c.Process()
		if err != nil {
			return p, err
		}
		if p.Running && !slices.Contains(seenPIDs, p.PID) {
			seenPIDs = append(seenPIDs, p.PID)
		}
		if p.Running && time.Since(p.Since) > startStableTime && (c.Member == nil || node.Accepts(ctx, *c.Member)) {
			return p, nil
		}
		if len(seenPIDs) > 0 && !p.Running && isFatalDataError(node.PodFatalLogLine(pod)) {
			return p, i18n.Errorf("the process exited: %s", node.PodFatalLogLine(pod))
		}
		if len(seenPIDs) > 3 {
			return p, i18n.Errorf("the process keeps crashing: %s", node.PodFatalLogLine(pod))
		}
		if !p.Running && len(seenPIDs) == 0 && time.Since(begin) > manifestPickupTimeout {
			if err := nudgeKubelet(ctx, c.Node); err != nil {
				return p, err
			}
		}
		if err := wait.Sleep(ctx, 2*pollInterval); err != nil {
			return p, explainStartTimeout(c.Node, pod, len(seenPIDs))
		}
	}
}

// isFatalDataError reports whether etcd's last log line is an error that every restart would repeat.
func isFatalDataError(logLine string) bool {
	return strings.Contains(logLine, "found data inconsistency with peers") || strings.Contains(logLine, "is out of range [lastIndex")
}

// nudgeKubelet starts the kubelet, or restarts it if it has been running for kubeletMinUptime.
func nudgeKubelet(ctx context.Context, n cluster.Node) error {
	k, err := node.Kubelet(ctx, n)
	switch {
	case err != nil:
		return err
	case !k.Running:
		return StartKubelet(ctx, n)
	case time.Since(k.Since) < kubeletMinUptime:
		return nil
	}
	return RestartKubelet(ctx, n)
}

// explainStartTimeout returns an error that says why a pod is not running, as far as this host shows.
func explainStartTimeout(n cluster.Node, pod cri.Pod, starts int) error {
	if starts > 0 {
		return i18n.Errorf("the process crashed or did not respond within %s: %s", enableTimeout, node.PodFatalLogLine(pod))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	runtime, err := cri.Dial(ctx, node.RuntimeSocket(n))
	if err != nil {
		return i18n.Errorf("the kubelet did not start the pod within %s, because the container runtime does not respond: %w; check its unit, for example with `systemctl status containerd`", enableTimeout, err)
	}
	if err := runtime.Close(); err != nil {
		return err
	}
	return i18n.Errorf("the kubelet did not start the pod within %s: %s", enableTimeout, node.UnitFatalLogLine(ctx, n.Unit(), time.Now().Add(-time.Minute)))
}
