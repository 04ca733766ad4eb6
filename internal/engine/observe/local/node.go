package local

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/node"
)

// nodeTimeout limits the probes of the host itself, as opposed to its members.
const nodeTimeout = 6 * time.Second

// localHost reads the files and state of the host that this process runs on. root is the root of its
// file system, which only tests set to something other than "/".
type localHost struct {
	root string
	cfg  cluster.Config
	host string
	// probeAPI enables the API server probes even though root is a directory. Tests put the files of
	// a running API server there.
	probeAPI bool
	// container is set if Salvor is PID 1, as in the agent's pod. The host's processes and
	// mounts are then hidden, so that their absence proves nothing.
	container bool
	// once holds what several probes of one observation need. If it is nil, every call reads the host.
	once *sharedReads
}

// errContainer is the reason for facts that a container hides.
var errContainer = i18n.Errorf("not visible from Salvor's container: connect to this host over SSH")

// errOffline is the reason for facts that only a running host can provide.
var errOffline = i18n.Errorf("only the host's files are available, not the running system")

// underRoot converts a path on the host to the path under root.
func (h localHost) underRoot(path string) string {
	if h.isLive() {
		return path
	}
	return filepath.Join(h.root, path)
}

// hostPath is the inverse of underRoot. Facts report paths in this form.
func (h localHost) hostPath(path string) string {
	if rel, err := filepath.Rel(h.root, path); err == nil && !h.isLive() {
		return "/" + rel
	}
	return path
}

// isLive reports whether this is the running host, rather than a directory with its files.
func (h localHost) isLive() bool { return h.root == "" || h.root == "/" }

// read returns the contents of a small file on the host.
func (h localHost) read(path string) ([]byte, error) {
	f, err := os.Open(h.underRoot(path))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxSmallFile+1))
	if len(b) > maxSmallFile {
		return nil, i18n.Errorf("%s is larger than %d MiB", path, maxSmallFile>>20)
	}
	return b, err
}

// glob returns the host's paths that match the patterns, in the order of the patterns.
func (h localHost) glob(patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		found, _ := filepath.Glob(h.underRoot(pattern)) // a malformed pattern matches nothing
		for _, f := range found {
			paths = append(paths, h.hostPath(f))
		}
	}
	return paths
}

func (h localHost) members() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(h.cfg.Members), func(c cluster.Member) bool { return c.Host != h.host })
}

// startNode returns the node's facts without the APIFacts, and a function that waits for those and
// must be called once. If quickly is set, they may be provisional.
func (h localHost) startNode(ctx context.Context, members []*memberState, quickly bool) (cluster.NodeFacts, func() APIFacts) {
	limited, cancel := context.WithTimeout(ctx, nodeTimeout)
	rest, api := make(chan struct{}), make(chan APIFacts, 1)
	n := h.observeNodeWith(limited, func(k cluster.Known[cluster.KubernetesFacts]) {
		o := h.startAPIObservation(limited, k)
		go func() {
			if quickly {
				api <- o.earliest(ctx, members, rest)
			} else {
				api <- o.full()
			}
		}()
	})
	return n, func() APIFacts {
		defer cancel()
		close(rest)
		return <-api
	}
}

// observeNodeWith observes everything about the host other than its members. It changes nothing, and
// reports whatever it cannot read as unknown. It leaves the APIFacts to observeAPI, which it calls as
// soon as the addresses are known.
func (h localHost) observeNodeWith(ctx context.Context, observeAPI func(cluster.Known[cluster.KubernetesFacts])) cluster.NodeFacts {
	var n cluster.NodeFacts
	var wg sync.WaitGroup
	wg.Go(func() { n.Clock = probe.Value(ctx, h.clock) })
	wg.Go(func() {
		n.FileSystems = probe.InTime(ctx, []cluster.Known[cluster.FileSystem]{probe.TimedOut[cluster.FileSystem]()}, h.fileSystems)
	})
	wg.Go(func() { n.Addresses, n.NoARPAddresses = h.addresses() })
	wg.Go(func() {
		n.Kernel = probe.Fact(ctx, func() cluster.Known[[]cluster.LogMatch] { return h.scanKernelLog(ctx) })
	})
	wg.Go(func() {
		n.DisabledUnits = probe.Value(ctx, h.disabledUnits)
		if len(n.DisabledUnits.Value) > 0 {
			n.UnitsDisabledBy = probe.InTime(ctx, "", func() string { return h.caseThatDisabled(h.componentsOfDropIns(n.DisabledUnits.Value)) })
		}
	})
	wg.Go(func() {
		n.Pods = probe.Fact(ctx, func() cluster.Known[[]cluster.RunningPod] { return h.runningPods(ctx) })
	})
	wg.Go(func() { n.Units = probe.Fact(ctx, func() cluster.Known[[]cluster.Run] { return h.units(ctx) }) })
	wg.Go(func() {
		n.Containers = probe.Fact(ctx, func() cluster.Known[[]cluster.Run] { return h.containers(ctx) })
	})
	if h.observesSetup() {
		wg.Go(func() { n.Setup = probe.Value(ctx, func() (cluster.SetupFacts, error) { return h.observeSetup(ctx) }) })
		wg.Go(func() {
			n.Versions = probe.InTime(ctx, nil, func() map[string]string { return h.setup().KubernetesVersions(ctx) })
			n.Upgraded = probe.InTime(ctx, time.Time{}, node.LastUpgrade)
		})
	}
	if h.isLive() {
		wg.Go(func() { n.Hardware = probe.Value(ctx, hardwareAddresses) })
		wg.Go(func() {
			n.AddressUse = probe.Value(ctx, func() (cluster.AddressFacts, error) { return h.addressUse(ctx) })
		})
	}
	wg.Go(func() {
		n.Places = probe.AtLowPriority(ctx, h.snapshots().TimedOutLocations(), func() []cluster.BackupPlace { return h.snapshots().Locations(ctx) })
	})
	wg.Go(func() {
		n.Pressure = probe.Fact(ctx, func() cluster.Known[cluster.PressureFacts] { return h.pressure(ctx) })
	})
	wg.Go(func() {
		n.Kubernetes = h.observeKubernetes(ctx)
		observeAPI(n.Kubernetes)
		n.Logs = probe.AtLowPriority(ctx, []cluster.LogFacts{timedOutLog("other", "", podLogDir)}, func() []cluster.LogFacts { return h.scanLogs(ctx, n.Kubernetes) })
	})
	wg.Wait()
	return n
}

// localHostOf returns the localHost for a configured host, and reports whether it is a real host. A
// host that is reached as a child process, as in the demo and in tests, is not: the files in /etc and
// the running processes do not belong to it.
func localHostOf(cfg cluster.Config, host string) (localHost, bool) {
	h, ok := cfg.Host(host)
	return localHost{cfg: cfg, host: host, container: os.Getpid() == 1}, ok && h.Via != cluster.ViaChild
}
