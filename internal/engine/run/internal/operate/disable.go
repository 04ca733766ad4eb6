package operate

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
)

const (
	// etcdGrace and otherGrace are how long a member, and what works through an
	// API server, may take to end on SIGTERM. An API server without etcd never
	// ends its open requests, and keeps nothing that could be lost.
	etcdGrace  = 3 * time.Second
	otherGrace = time.Second
	// disableSettle is how long a component must stay down.
	disableSettle = time.Second
	// disableLimit is how long everything of it may take to be gone.
	disableLimit = 60 * time.Second
)

// Disable stops a component and makes sure that nothing starts it again: its manifest is
// taken out of the kubelet's folder first, or its unit gets a drop-in that lets no start
// succeed, both of which last over a restart of the machine; then its containers are
// stopped through the runtime, or its process by a signal where the runtime does not
// answer. It returns when process, port and sandbox are gone and have stayed so for a
// second. Disabling what is disabled is a success.
func Disable(ctx context.Context, c node.Component) error {
	ctx, cancel := context.WithTimeout(ctx, disableLimit)
	defer cancel()
	stop := func() error { return stopUnit(ctx, node.UnitName(c.Run.Systemd), grace(c)) }
	var err error
	if c.Run.StaticPod == "" {
		err = disableUnit(ctx, c.Run.Systemd)
	} else {
		var pod cri.Pod
		pod, err = disableManifest(c)
		stop = func() error { return stopStaticPod(ctx, c, pod) }
	}
	if err != nil {
		return i18n.Errorf("disable %s: %w", c.Name, err)
	}
	return awaitGone(ctx, c, stop)
}

// disableManifest takes a component's manifest out of the kubelet's folder, and tells how
// the container runtime calls its pod.
func disableManifest(c node.Component) (cri.Pod, error) {
	m, pod, err := c.Manifest()
	if err != nil {
		return cri.Pod{}, err
	}
	return c.InRuntime(pod), takeOut(m, pod)
}

func grace(c node.Component) time.Duration {
	if c.Member != nil {
		return etcdGrace
	}
	return otherGrace
}

// stopStaticPod stops what runs of a static pod whose manifest is out already.
func stopStaticPod(ctx context.Context, c node.Component, pod cri.Pod) error {
	runtime, err := cri.Dial(ctx, c.Node.Socket())
	if err != nil {
		return kill(ctx, c, err)
	}
	defer runtime.Close()
	if err := StopPod(ctx, runtime, pod, grace(c)); err != nil {
		return kill(ctx, c, err)
	}
	if c.Member == nil {
		return nil
	}
	// A member that something else than this runtime has started: it holds the
	// files that are at stake.
	return kill(ctx, c, i18n.Errorf("the container runtime at %s does not know it", c.Node.Socket()))
}

// kill ends the process itself: the way when the runtime cannot do it. why is
// what stood in the way of the runtime.
func kill(ctx context.Context, c node.Component, why error) error {
	p, err := c.Process()
	if err != nil || !p.Running {
		return err
	}
	if own := c.Command(); c.Member == nil && own != nil && !slices.Equal(own, p.Command) {
		return i18n.Errorf("process %d (%.120s) is not what its manifest describes, so it is left alone: end it yourself (%w)", p.PID, strings.Join(p.Command, " "), why)
	}
	if c.Member != nil && !isMember(*c.Member, p.Command) {
		return i18n.Errorf("process %d holds its files, but is not etcd, so it is left alone: end it yourself (%w)", p.PID, why)
	}
	if err := end(ctx, p, grace(c)); err != nil {
		return i18n.Errorf("%w (%w)", err, why)
	}
	return nil
}

// awaitGone stops the component until nothing has been left of it for a while.
func awaitGone(ctx context.Context, c node.Component, stop func() error) error {
	var since time.Time
	var last error
	for {
		pause := 3 * look
		t, err := c.Traces(ctx)
		switch {
		case err != nil:
			return i18n.Errorf("disable %s: %w", c.Name, err)
		case !t.Gone():
			since = time.Time{}
			if last = stop(); last == nil {
				pause = look
			}
		case since.IsZero():
			since = time.Now()
		case time.Since(since) > disableSettle:
			return nil
		default:
			pause = min(pause, disableSettle-time.Since(since))
		}
		if serr := sleep(ctx, pause); serr != nil {
			if last != nil {
				return i18n.Errorf("disable %s: after %s %s: %w", c.Name, disableLimit, t, last)
			}
			return i18n.Errorf("disable %s: after %s %s: %w", c.Name, disableLimit, t, serr)
		}
	}
}
