package chain

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// The functions in this file judge one program. The links and the rules both use them. They prefer the
// host's own view of its programs, which a host without systemd lacks.

func programNamed(h cluster.HostFacts, name string) cluster.Program {
	all := h.Node.Setup.Value.Programs
	if i := slices.IndexFunc(all, func(p cluster.Program) bool { return p.Name == name }); i >= 0 {
		return all[i]
	}
	return cluster.Program{}
}

// ServiceRuns reports whether a service has a process, or its socket responds.
func ServiceRuns(s cluster.ServiceFacts) bool {
	return s.Process.Value || s.Answers.Value || s.Active == "active" && !s.Process.OK
}

// isStarting reports whether systemd is starting a service, and is not pausing after a crash.
func isStarting(s cluster.ServiceFacts) bool {
	return s.Active == "activating" && strings.HasPrefix(s.Sub, "start")
}

// ServiceIsDown reports whether a service is known not to run.
func ServiceIsDown(s cluster.ServiceFacts) bool {
	return !ServiceRuns(s) && s.Process.OK && (s.Answers.OK || s.Active != "")
}

// RuntimeIsDown reports whether a host's container runtime is known not to run, or not to serve.
func RuntimeIsDown(h cluster.HostFacts) bool {
	s := h.Node.Kubernetes.Value.Runtime.Value
	return ServiceIsDown(s) || s.Answers.OK && !s.Answers.Value
}

// KubeletIsDown reports whether a host's kubelet is known not to run, or to exit right after each start.
func KubeletIsDown(facts cluster.HostFacts) bool {
	h := host{HostFacts: facts}
	p, s := h.program(cluster.LinkKubelet), h.Node.Kubernetes.Value.Kubelet.Value
	switch {
	case p.Running():
		return p.Fatal && h.uptime(p) < CrashTime
	case isStarting(s) && !p.Fatal:
		return false
	case p.Name != "":
		return !s.Answers.Value // otherwise something other than its unit has started it
	}
	return ServiceIsDown(s)
}

// ControllerIsDown reports whether the controller manager or the scheduler is known to have no process on a host.
func ControllerIsDown(h cluster.HostFacts, name string) bool {
	if p := programNamed(h, name); p.Name != "" {
		return !p.Running()
	}
	running := h.Node.Kubernetes.Value.Running
	_, runs := running.Value[name]
	return running.OK && !runs
}

// DeletedNode returns the name of a host's Node, if the kubelet has had time to register it and the API lacks it.
func DeletedNode(facts cluster.HostFacts) string {
	h, name, nodes := host{HostFacts: facts}, facts.Node.Setup.Value.NodeName, facts.Node.Objects.Value.Nodes
	kubelet := h.program(cluster.LinkKubelet)
	exists := slices.ContainsFunc(nodes.Value, func(n cluster.NodeState) bool { return n.Name == name })
	if !nodes.OK || exists || !kubelet.Running() || h.uptime(kubelet) < registrationTime {
		return ""
	}
	return name
}

// NoElection is the flag with which the controller manager or the scheduler takes no lease.
const NoElection = "--leader-elect=false"

// MayRenameLease reports whether an argument of the controller manager or the scheduler can give its lease another name.
func MayRenameLease(arg string) bool {
	return strings.HasPrefix(arg, "--config") && !strings.HasPrefix(arg, "--configure-") || strings.HasPrefix(arg, "--leader-elect-resource-")
}

// LeaseState judges a leader's lease as a host has seen it. It is Unknown while another instance may still take over.
func LeaseState(facts cluster.HostFacts, l cluster.LeaseState, all []cluster.HostFacts) verdict.Outcome {
	h, age := host{HostFacts: facts}, LeaseAge(facts.Node.Objects.Value, l, all)-ExtraLeaseTime(l)
	elects := !slices.Contains(h.Node.Kubernetes.Value.Running.Value[l.Name].Command, NoElection)
	own, api := programNamed(facts, l.Name), h.program(cluster.LinkAPIServer)
	hadTime := own.Running() && api.Running() && min(h.uptime(own), h.uptime(api)) > TakeoverTime+ExtraLeaseTime(l)
	switch {
	case !elects || l.Renewed.IsZero() || age <= TakeoverTime:
		return verdict.Passed
	case age > AbandonedLeaseAge || hadTime:
		return verdict.Failed
	}
	return verdict.Unknown
}

// ExtraLeaseTime returns how much longer than by default the takeover of a lease can last.
func ExtraLeaseTime(l cluster.LeaseState) time.Duration {
	return max(0, 2*time.Duration(l.Seconds)*time.Second-TakeoverTime)
}

// LeaseAge returns the age of a lease in seen. Clocks may differ, so it prefers what the holder's own host saw.
func LeaseAge(seen cluster.APIObjects, l cluster.LeaseState, all []cluster.HostFacts) time.Duration {
	for _, h := range all {
		own := h.Node.Objects.Value
		i := slices.IndexFunc(own.Leases.Value, func(o cluster.LeaseState) bool { return o.Name == l.Name && o.Holder == l.Holder })
		if i >= 0 && strings.HasPrefix(l.Holder, h.Reached.Value.Hostname+"_") {
			return own.LeasesAt.Sub(own.Leases.Value[i].Renewed)
		}
	}
	return seen.LeasesAt.Sub(l.Renewed)
}
