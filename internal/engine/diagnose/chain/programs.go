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
	all := reportedPrograms(h)
	if i := slices.IndexFunc(all, func(p cluster.Program) bool { return p.Name == name }); i >= 0 {
		return all[i]
	}
	return cluster.Program{}
}

// ServiceRuns reports whether a service has a process, or its socket responds.
func ServiceRuns(s cluster.ServiceFacts) bool {
	return isTrue(s.Process) || isTrue(s.Answers) || s.Active == "active" && !s.Process.OK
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
	s, known := runtimeOf(h)
	return known && (ServiceIsDown(s) || isFalse(s.Answers))
}

// KubeletIsDown reports whether a host's kubelet is known not to run, or to exit right after each start.
func KubeletIsDown(facts cluster.HostFacts) bool {
	h := host{HostFacts: facts}
	p := h.program(cluster.LinkKubelet)
	s, known := kubeletOf(facts)
	switch {
	case p.Running():
		return p.Fatal && h.mayBeRecent(p.Since, CrashTime)
	case !known:
		return p.Name != "" // it has no process, and nothing shows that it is starting
	case isStarting(s) && !p.Fatal:
		return false
	case p.Name != "":
		return !isTrue(s.Answers) // otherwise something other than its unit has started it
	}
	return ServiceIsDown(s)
}

// ControllerIsDown reports whether the controller manager or the scheduler is known to have no process on a host.
func ControllerIsDown(h cluster.HostFacts, name string) bool {
	if p := programNamed(h, name); p.Name != "" {
		return !p.Running()
	}
	processes, known := processesOf(h)
	_, runs := processes[name]
	return known && !runs
}

// DeletedNode returns the name of a host's Node, if the kubelet has had time to register it and the API lacks it.
func DeletedNode(facts cluster.HostFacts) string {
	setup, hasSetup := facts.Node.Setup.Get()
	nodes, hasNodes := NodesSeenBy(facts)
	if !hasSetup || !hasNodes {
		return ""
	}
	h := host{HostFacts: facts}
	kubelet := h.program(cluster.LinkKubelet)
	exists := slices.ContainsFunc(nodes, func(n cluster.NodeState) bool { return n.Name == setup.NodeName })
	if exists || !kubelet.Running() || h.mayBeRecent(kubelet.Since, registrationTime) {
		return ""
	}
	return setup.NodeName
}

// NoElection is the flag with which the controller manager or the scheduler takes no lease.
const NoElection = "--leader-elect=false"

// MayRenameLease reports whether an argument of the controller manager or the scheduler can give its lease another name.
func MayRenameLease(arg string) bool {
	return strings.HasPrefix(arg, "--config") && !strings.HasPrefix(arg, "--configure-") || strings.HasPrefix(arg, "--leader-elect-resource-")
}

// LeaseState judges a leader's lease as a host has seen it. It is Unknown while another instance may still take over,
// and if the lease has no renewal time.
func LeaseState(facts cluster.HostFacts, l cluster.LeaseState, all []cluster.HostFacts) verdict.Outcome {
	seen, known := LeasesSeenBy(facts)
	if !known {
		return verdict.Unknown
	}
	h, age, takeover := host{HostFacts: facts}, seen.Age(l, all)-ExtraLeaseTime(l), TakeoverTime+ExtraLeaseTime(l)
	elects := !HasArgument(facts, l.Name, func(arg string) bool { return arg == NoElection })
	own, api := programNamed(facts, l.Name), h.program(cluster.LinkAPIServer)
	hadTime := own.Running() && api.Running() && !h.mayBeRecent(own.Since, takeover) && !h.mayBeRecent(api.Since, takeover)
	switch {
	case !elects:
		return verdict.Passed
	case l.Renewed.IsZero():
		return verdict.Unknown
	case age <= TakeoverTime:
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

// Age returns the age of one of the leases. Clocks may differ, so it prefers what the holder's own host saw.
func (seen Leases) Age(l cluster.LeaseState, all []cluster.HostFacts) time.Duration {
	for _, h := range all {
		info, reached := h.Reached.Get()
		own, known := LeasesSeenBy(h)
		if !reached || !known {
			continue
		}
		i := slices.IndexFunc(own.All, func(o cluster.LeaseState) bool { return o.Name == l.Name && o.Holder == l.Holder })
		if i >= 0 && strings.HasPrefix(l.Holder, info.Hostname+"_") {
			return own.At.Sub(own.All[i].Renewed)
		}
	}
	return seen.At.Sub(l.Renewed)
}
