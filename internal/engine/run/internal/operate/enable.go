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
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

const (
	// enableLimit is how long a component may take until it runs: a kubelet
	// may have to be started, and sandboxes made.
	enableLimit = 150 * time.Second
	// enableKick is how long a kubelet may take to notice a manifest. One that
	// waits for an API server, or counts the failures of the pod's earlier life,
	// takes minutes; started anew it does so at once.
	enableKick = 3 * time.Second
	// kubeletYouth is how long a kubelet is left alone after its start: it may
	// still be taking stock of what it found.
	kubeletYouth = 45 * time.Second
)

// Enable lets a component run again and waits until its process has lived for a second
// and, for an etcd member, one of its client ports accepts. The manifest returns by rename;
// with an override it is a new one, and the old is kept. A kubelet that does not run, or does
// not notice, is started (anew). What runs already is only waited for.
func Enable(ctx context.Context, c node.Component, o Override) (cluster.ProcessFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, enableLimit)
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

func startDisabledUnit(ctx context.Context, c node.Component) (cluster.ProcessFacts, error) {
	name := node.UnitName(c.Run.Systemd)
	if err := enableUnit(ctx, name); err != nil {
		return cluster.ProcessFacts{}, err
	}
	_ = systemctl(ctx, "reset-failed", name) // nothing to reset is no error worth a word
	begin := time.Now()
	if err := systemctl(ctx, "start", "--no-block", name); err != nil {
		return cluster.ProcessFacts{}, err
	}
	for {
		u, err := node.AskUnit(ctx, name)
		if err != nil {
			return cluster.ProcessFacts{}, err
		}
		if u.Active == "failed" || u.Sub == "auto-restart" {
			return cluster.ProcessFacts{Unit: u.Active}, i18n.Errorf("unit %s is %s (%s): %s", name, u.Active, u.Result, node.UnitLastWords(ctx, name, begin))
		}
		p, err := c.Process()
		if err != nil {
			return p, err
		}
		if p.Unit = u.Active; p.Running && time.Since(p.Since) > startSettle {
			return p, nil
		}
		if err := sleep(ctx, 4*look); err != nil {
			return p, i18n.Errorf("unit %s is %s after %s", name, u.Active, enableLimit)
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
	if u, err := node.AskUnit(ctx, c.Node.Unit()); err != nil || u.Active != "active" {
		if err := StartKubelet(ctx, c.Node); err != nil {
			return cluster.ProcessFacts{}, err
		}
	}
	return awaitPod(ctx, c, c.InRuntime(pod))
}

// enableManifest brings the manifest to the kubelet's folder, rewritten if it has to
// be. A manifest that is there and would be rewritten is taken out first.
func enableManifest(m node.Manifest, pod staticpod.Pod, o Override) error {
	if o.Original != "" {
		if err := returnManifest(m, pod, o.Original); err != nil {
			return err
		}
	}
	if o.InitialCluster == "" && exists(m.Enabled()) {
		return nil
	}
	b, err := staticpod.ReadFile(m.Path())
	if errors.Is(err, os.ErrNotExist) {
		return i18n.Errorf("%w: neither %s nor %s exists; put a copy there, from a backup or from another machine with its names and addresses changed", node.ErrNoManifest, m.Enabled(), m.Disabled())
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
		if err := takeOut(m, pod); err != nil {
			return err
		}
		if !same {
			if err := keepFor(m, o.Case); err != nil {
				return err
			}
			if err := replaceManifest(m, next); err != nil {
				return err
			}
		}
	}
	return putBack(m)
}

// returnManifest takes back what a case has written into the manifest, if it has.
func returnManifest(m node.Manifest, pod staticpod.Pod, of string) error {
	was, err := staticpod.ReadFile(before(m, of))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, path := range []string{m.Enabled(), m.Disabled()} {
		if now, err := staticpod.ReadFile(path); err == nil && bytes.Equal(now, was) {
			return nil
		}
	}
	if err := takeOut(m, pod); err != nil {
		return err
	}
	return replaceManifest(m, was)
}

// awaitPod waits for the process, and starts a kubelet anew that does not do
// its work.
func awaitPod(ctx context.Context, c node.Component, pod cri.Pod) (cluster.ProcessFacts, error) {
	begin := time.Now()
	var deaths []int
	for {
		p, err := c.Process()
		if err != nil {
			return p, err
		}
		if p.Running && !slices.Contains(deaths, p.PID) {
			deaths = append(deaths, p.PID)
		}
		if p.Running && time.Since(p.Since) > startSettle && (c.Member == nil || node.Accepts(ctx, *c.Member)) {
			return p, nil
		}
		if len(deaths) > 0 && !p.Running && refusesItsData(node.PodLastWords(pod)) {
			return p, i18n.Errorf("it has ended: %s", node.PodLastWords(pod))
		}
		if len(deaths) > 3 {
			return p, i18n.Errorf("it ends again and again: %s", node.PodLastWords(pod))
		}
		if !p.Running && len(deaths) == 0 && time.Since(begin) > enableKick {
			if err := kick(ctx, c.Node); err != nil {
				return p, err
			}
		}
		if err := sleep(ctx, 2*look); err != nil {
			return p, why(c.Node, pod, len(deaths))
		}
	}
}

// refusesItsData tells last words that every further start would repeat, after ever longer pauses.
func refusesItsData(words string) bool {
	return strings.Contains(words, "found data inconsistency with peers") || strings.Contains(words, "is out of range [lastIndex")
}

// kick starts a kubelet anew that has been there for a while.
func kick(ctx context.Context, n cluster.Node) error {
	k, err := node.Kubelet(ctx, n)
	switch {
	case err != nil:
		return err
	case !k.Running:
		return StartKubelet(ctx, n)
	case time.Since(k.Since) < kubeletYouth:
		return nil
	}
	return RestartKubelet(ctx, n)
}

// why says what kept a pod from running, as far as this machine tells.
func why(n cluster.Node, pod cri.Pod, deaths int) error {
	if deaths > 0 {
		return i18n.Errorf("it does not stay, or does not answer, for %s: %s", enableLimit, node.PodLastWords(pod))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if runtime, err := cri.Dial(ctx, n.Socket()); err != nil {
		return i18n.Errorf("after %s its kubelet has not started it, because the container runtime does not answer: %w: look at its unit, such as `systemctl status containerd`", enableLimit, err)
	} else if err := runtime.Close(); err != nil {
		return err
	}
	return i18n.Errorf("after %s its kubelet has not started it: %s", enableLimit, node.UnitLastWords(ctx, n.Unit(), time.Now().Add(-time.Minute)))
}
