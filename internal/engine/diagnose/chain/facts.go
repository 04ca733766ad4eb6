package chain

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The functions in this file read the facts that several judges need. A fact is known only if those that contain it are.

func isTrue(k cluster.Known[bool]) bool {
	value, known := k.Get()
	return known && value
}

func isFalse(k cluster.Known[bool]) bool {
	value, known := k.Get()
	return known && !value
}

// reportedPrograms returns the programs that a host has reported. No link beyond the host is judged without that report.
func reportedPrograms(h cluster.HostFacts) []cluster.Program {
	if setup, known := h.Node.Setup.Get(); known {
		return setup.Programs
	}
	return nil
}

// mayBeRecent reports whether less than limit has passed since t by the host's clock, or that clock is unknown.
func (h host) mayBeRecent(t time.Time, limit time.Duration) bool {
	info, known := h.Reached.Get()
	return !known || info.Clock.Sub(t) < limit
}

func runtimeOf(h cluster.HostFacts) (cluster.ServiceFacts, bool) {
	if k, known := h.Node.Kubernetes.Get(); known {
		return k.Runtime.Get()
	}
	return cluster.ServiceFacts{}, false
}

func kubeletOf(h cluster.HostFacts) (cluster.ServiceFacts, bool) {
	if k, known := h.Node.Kubernetes.Get(); known {
		return k.Kubelet.Get()
	}
	return cluster.ServiceFacts{}, false
}

func processesOf(h cluster.HostFacts) (map[string]cluster.ProcessInfo, bool) {
	if k, known := h.Node.Kubernetes.Get(); known {
		return k.Running.Get()
	}
	return nil, false
}

// HasArgument reports whether a control plane component is known to run on a host with a matching argument.
func HasArgument(h cluster.HostFacts, component string, matches func(arg string) bool) bool {
	processes, known := processesOf(h)
	return known && slices.ContainsFunc(processes[component].Command, matches)
}

// NodesSeenBy returns the Nodes, and whether a host has read them.
func NodesSeenBy(h cluster.HostFacts) ([]cluster.NodeState, bool) {
	if objects, known := h.Node.Objects.Get(); known {
		return objects.Nodes.Get()
	}
	return nil, false
}

// nodeSeenBy returns a Node, and whether a host has seen it.
func nodeSeenBy(h cluster.HostFacts, name string) (cluster.NodeState, bool) {
	nodes, known := NodesSeenBy(h)
	if i := slices.IndexFunc(nodes, func(n cluster.NodeState) bool { return n.Name == name }); known && i >= 0 {
		return nodes[i], true
	}
	return cluster.NodeState{}, false
}

func isReady(h cluster.HostFacts, node string) bool {
	n, seen := nodeSeenBy(h, node)
	return seen && n.Ready
}

// Leases are the leaders' leases that one host has read.
type Leases struct {
	All []cluster.LeaseState
	// At is when it has read them, by its own clock.
	At time.Time
}

// LeasesSeenBy returns the leases, and whether a host has read them.
func LeasesSeenBy(h cluster.HostFacts) (Leases, bool) {
	objects, known := h.Node.Objects.Get()
	if !known {
		return Leases{}, false
	}
	all, known := objects.Leases.Get()
	return Leases{all, objects.LeasesAt}, known
}

func workloadsSeenBy(h cluster.HostFacts) (cluster.Workloads, bool) {
	if objects, known := h.Node.Objects.Get(); known {
		return objects.Workloads.Get()
	}
	return cluster.Workloads{}, false
}

// anyHasSeen reports whether any of the hosts has observed workloads that match.
func anyHasSeen(hosts []cluster.HostFacts, matches func(cluster.Workloads) bool) bool {
	return slices.ContainsFunc(hosts, func(h cluster.HostFacts) bool {
		w, known := workloadsSeenBy(h)
		return known && matches(w)
	})
}
