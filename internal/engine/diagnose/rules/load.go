package rules

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for hosts that lack memory, CPU time or file descriptors.
const (
	OutOfMemory      Code = "out-of-memory"
	MemoryStarved    Code = "memory-starved"
	CPUStarved       Code = "cpu-starved"
	TooManyOpenFiles Code = "too-many-open-files"
)

// loadRules detects hosts that lack memory, CPU time or file descriptors.
func loadRules() []rule {
	return []rule{
		{
			code: OutOfMemory, severity: Warning, needs: []Need{NeedKernel, NeedRuns},
			find: findOutOfMemory, params: []string{"component", "line"},
			rate: rateOutOfMemory, transient: true,
			title:      "Process killed, out of memory",
			finding:    "{subject}: a process was killed, apparently because memory ran out: {line}.",
			repair:     "Give the host more memory and pause clients that list everything. Take the API servers out of the load balancer, then start them one at a time.",
			wrong:      "Restarting all API servers at once: every client lists everything again, and they are killed again.",
			messages:   []string{"Out of memory: Killed process", "OOMKilled", "exit code 137", "Failed with result 'oom-kill'"},
			references: []string{"kubernetes/kubernetes#65954"},
		},
		{
			code: MemoryStarved, severity: Warning, needs: []Need{NeedPressure},
			causes: []Code{OutOfMemory},
			find:   findMemoryStarved, params: []string{"share"},
			transient:  true,
			title:      "Host is short of memory",
			finding:    "{subject}: for {share}% of the last minute, all tasks waited for memory. The host is thrashing, and everything on it is slow.",
			repair:     "Find what uses the memory (`ps`, the kubelet's metrics). After an outage, take the API servers out of the load balancer and add them back one at a time, because every start makes clients list everything again.",
			wrong:      "Restarting all API servers at once.",
			references: []string{"kubernetes/kubernetes#65954", "Linux Documentation/accounting/psi.rst"},
		},
		{
			code: CPUStarved, severity: Info, needs: []Need{NeedPressure, NeedLogs, NeedMetrics},
			causes: []Code{MemoryStarved},
			find:   findCPUStarved, params: []string{"why"},
			rate: rateLoad, transient: true,
			title:      "etcd does not get enough CPU",
			finding:    "{subject}: etcd is slow because the host has no CPU time for it: {why}. The log blames a slow disk, but the disk is not the cause.",
			repair:     "Move other load off the host, raise etcd's CPU quota or weight, or give the VM dedicated CPUs. etcd recovers by itself.",
			wrong:      "Replacing the disk because the log blames it. Restarting members in turn: each restart causes an election.",
			messages:   []string{"leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk", "apply request took too long"},
			references: []string{"Linux Documentation/accounting/psi.rst"},
		},
		{
			code: TooManyOpenFiles, severity: Warning, needs: []Need{NeedLogs},
			find: findInLogs(cluster.CauseTooManyFiles), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "Too many open files",
			finding:  "{subject}: {component} cannot open more files: {line}.",
			repair:   "Raise LimitNOFILE of that unit (etcd needs 40000 or more) and restart it.",
			wrong:    "Rebooting the host: the limit stays the same.",
			messages: []string{"too many open files", "file descriptor limit of etcd process is too low"},
		},
	}
}

// etcdOutOfFiles reports whether etcd's own log is behind a TooManyOpenFiles finding. The
// limit is per process, so another component's log does not explain a failure of etcd.
func etcdOutOfFiles(v view.Cluster, subject string) bool {
	return slices.ContainsFunc(logMatches(v, cluster.CauseTooManyFiles), func(s logMatch) bool { return s.subject == subject && s.component == "etcd" })
}

// findOutOfMemory finds hosts with an OOM kill, according to the kernel log, systemd or the container
// runtime. If the kernel log cannot be read, a SIGKILL of a process that is still down counts too.
func findOutOfMemory(v view.Cluster) []occurrence {
	out := findInKernelLog(cluster.CauseOOM)(v)
	for _, h := range v.Facts.Hosts {
		for _, r := range recentExits(v, h.Name) {
			switch {
			case r.Last.Value.OutOfMemory() && (!runsNow(r) || justExited(v, h, r)): // otherwise the process has recovered
				out = append(out, occurrenceOf(h.Name, []any{r.Component, fmt.Sprintf("%s (%s)", r.Component, r.Last.Value.Reason)}, describeExit(r)))
			case mayBeOOMKill(v, h, r):
				out = append(out, occurrenceOf(h.Name, []any{r.Component, fmt.Sprintf("%s (SIGKILL)", r.Component)}, describeExit(r)))
			}
		}
	}
	return mergeBySubject(out)
}

// mayBeOOMKill reports whether a SIGKILL may have come from the kernel: its log cannot be read, the
// process is still down, and etcd has a quorum. Without a quorum, kubelets kill containers whose
// liveness probes fail.
func mayBeOOMKill(v view.Cluster, h cluster.HostFacts, r cluster.Run) bool {
	return r.Last.Value.Killed() && !h.Node.Kernel.OK && v.QuorumServing && !runsNow(r)
}

// rateOutOfMemory is certain of a recent OOM kill that systemd or the container runtime reports. An
// older one, or a SIGKILL alone, is only possible.
func rateOutOfMemory(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	killed, past := false, false
	h, _ := v.Facts.Host(s.subject)
	for _, r := range recentExits(v, s.subject) {
		switch {
		case r.Last.Value.OutOfMemory() && justExited(v, h, r):
			return Certain, nil
		case r.Last.Value.OutOfMemory() && !runsNow(r):
			past = true
		case mayBeOOMKill(v, h, r):
			killed = true
		}
	}
	switch {
	case past:
		return Possible, []i18n.Text{i18n.Textf("it was killed some time ago, and may now be down for another reason")}
	case killed:
		return Possible, []i18n.Text{i18n.Textf("the only evidence is a SIGKILL, which may also come from a failed liveness probe or an operator; only the kernel log would show that memory ran out")}
	}
	return rateByLogAge(v, s)
}

// findMemoryStarved finds hosts on which all tasks wait for memory.
func findMemoryStarved(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		p := h.Node.Pressure
		if m := p.Value.Memory; h.Reached.OK && p.OK && m.OK && m.Value.Full >= highMemoryWait {
			line := i18n.Textf("/proc/pressure/memory: all tasks waited for memory for %.0f%% of the last minute, and some tasks for %.0f%%", m.Value.Full, m.Value.Some)
			out = append(out, occurrenceOf(h.Name, []any{fmt.Sprintf("%.0f", m.Value.Full)}, append([]i18n.Text{line}, latencyWarnings(v, h.Name)...)...))
		}
	}
	return out
}

// findCPUStarved finds hosts whose etcd or API server is slow, whose disk is not the cause, and that
// are short of CPU time. High load alone is not a fault.
func findCPUStarved(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		symptoms := append(latencyWarnings(v, h.Name), starvedAPIs(v, h.Name)...)
		if !h.Reached.OK || len(symptoms) == 0 || hasSlowDisk(v, h.Name) {
			continue
		}
		if why := cpuStarvation(h); len(why) > 0 {
			out = append(out, occurrenceOf(h.Name, []any{why[0]}, append(why, symptoms...)...))
		}
	}
	return out
}

// rateLoad is never certain: the kernel shows that tasks waited, but not that etcd was one of them.
func rateLoad(view.Cluster, occurrence) (Confidence, []i18n.Text) { return Likely, nil }

// The percentages above which a host's load explains a slow etcd.
const (
	highCPUWait    = 50 // time in which some tasks wait for a CPU
	highSteal      = 20 // CPU time taken by the hypervisor
	highThrottled  = 10 // scheduling periods in which etcd's cgroup is throttled
	highMemoryWait = 10 // time in which all tasks wait for memory
	highDiskWait   = 50 // time in which all tasks wait for I/O
)

// minSlowWarnings is how often etcd must log a latency warning before it counts.
const minSlowWarnings = 5

// latencyWarnings returns the log lines in which a host's etcd reports that it is slow.
func latencyWarnings(v view.Cluster, host string) []i18n.Text {
	var out []i18n.Text
	for _, s := range fromComponents(logMatches(onlyHost(v, host), cluster.CauseLateHeartbeat, cluster.CauseSlowApply, cluster.CauseLinearizableSlow), "etcd") {
		if s.logged.Count >= minSlowWarnings {
			out = append(out, s.evidence())
		}
	}
	return out
}

// hasSlowDisk reports whether etcd's metrics on a host show a slow disk. The disk is then the cause,
// not the host's load.
func hasSlowDisk(v view.Cluster, host string) bool {
	for _, m := range v.Members {
		if k := m.Facts.Metrics; m.Config.Host == host && k.OK && (k.Value.FsyncP99 > slowFsync || k.Value.CommitP99 > slowCommit) {
			return true
		}
	}
	return false
}

// cpuStarvation returns the evidence that etcd on a host gets too little CPU time.
func cpuStarvation(h cluster.HostFacts) []i18n.Text {
	var why []i18n.Text
	p := h.Node.Pressure.Value
	if c := p.CPU; c.OK && c.Value.Some >= highCPUWait {
		why = append(why, i18n.Textf("/proc/pressure/cpu: tasks waited for a CPU for %.0f%% of the last minute", c.Value.Some))
	}
	if s := p.Steal; s.OK && s.Value >= highSteal {
		why = append(why, i18n.Textf("/proc/stat: CPU steal time is %.0f%%", s.Value))
	}
	if t := p.Throttled; t.OK && t.Value >= highThrottled {
		why = append(why, i18n.Textf("cpu.stat: etcd's cgroup was throttled in %.0f%% of its periods", t.Value))
	}
	return why
}

// severeCPUWait is the CPU pressure, in percent, at which nothing on a host finishes in time.
const severeCPUWait = 90

// apiStarved reports whether an API server may have failed its probe only for lack of CPU time: its
// host is severely overloaded, and the member on that host is serving. The timeout then says nothing
// about the connection to etcd, unless the API server's own log does.
func apiStarved(v view.Cluster, a view.APIProbe) bool {
	h, _ := v.Facts.Host(a.Host)
	if c := h.Node.Pressure.Value.CPU; !c.OK || c.Value.Some < severeCPUWait {
		return false
	}
	if slices.ContainsFunc(fromComponents(logMatches(v, cluster.CauseEtcdUnreachable), "kube-apiserver"), func(s logMatch) bool { return s.host == a.Host }) {
		return false
	}
	serves := slices.ContainsFunc(v.Members, func(m view.Member) bool { return m.Config.Host == a.Host && m.State == cluster.StateServing })
	hangs := a.API.Layer == cluster.LayerTCP || a.API.Layer == cluster.LayerTLS
	_, etcdCheckFailed := failedEtcdCheck(a)
	failsOnlyEtcd := etcdCheckFailed && !slices.ContainsFunc(a.API.Ready.Value.Failed, func(name string) bool { return !isEtcdCheck(name) })
	return serves && v.QuorumServing && (hangs || failsOnlyEtcd)
}

// starvedAPIs returns the evidence that a host's API servers timed out for lack of CPU time.
func starvedAPIs(v view.Cluster, host string) []i18n.Text {
	var out []i18n.Text
	for _, a := range v.APIProbes(view.Direct) {
		if a.Host == host && apiStarved(v, a) {
			out = append(out, i18n.Textf("%s: the health check timed out", a.API.URL))
		}
	}
	return out
}

// overloadEvidence returns the evidence that an unresponsive member may only be slow. It returns nil
// if the host is not overloaded, or if the member is frozen or refuses connections.
func overloadEvidence(v view.Cluster, m view.Member) []i18n.Text {
	h, _ := v.Facts.Host(m.Config.Host)
	if m.State != cluster.StateStuck || m.Facts.Process.Value.Frozen || m.Facts.Live.Reason == cluster.ReasonRefused {
		return nil
	}
	why := cpuStarvation(h)
	if p := h.Node.Pressure.Value.Memory; p.OK && p.Value.Full >= highMemoryWait {
		why = append(why, i18n.Textf("/proc/pressure/memory: all tasks waited for memory for %.0f%% of the last minute", p.Value.Full))
	}
	if p := h.Node.Pressure.Value.IO; p.OK && p.Value.Full >= highDiskWait {
		why = append(why, i18n.Textf("/proc/pressure/io: all tasks waited for I/O for %.0f%% of the last minute", p.Value.Full))
	}
	return why
}

// MayOnlyBeSlow reports whether overload may be the only problem: no voter is stopped, and there is
// a quorum if the members that may only be slow are counted.
func MayOnlyBeSlow(v view.Cluster) bool {
	running := 0
	for _, m := range v.Members {
		if v.IsVoter(m) && m.State == cluster.StateStopped {
			return false // starting a stopped member is harmless
		}
		if v.IsVoter(m) && (m.State == cluster.StateServing || m.State == cluster.StateNoQuorum || len(overloadEvidence(v, m)) > 0) {
			running++
		}
	}
	return (v.QuorumServing || running >= v.Quorum) && slices.ContainsFunc(v.Members, func(m view.Member) bool { return len(overloadEvidence(v, m)) > 0 })
}

// ioPressure describes how long tasks on a host waited for I/O.
func ioPressure(v view.Cluster, host string) []i18n.Text {
	h, _ := v.Facts.Host(host)
	if io := h.Node.Pressure.Value.IO; h.Node.Pressure.OK && io.OK {
		return []i18n.Text{i18n.Textf("/proc/pressure/io: tasks waited for I/O for %.0f%% of the last minute", io.Value.Some)}
	}
	return nil
}

// whyPressureUnknown returns the reasons why a host's load is unknown. Values that the kernel does not
// measure matter only if etcd reports that it is slow.
func whyPressureUnknown(v view.Cluster, h cluster.HostFacts) []i18n.Text {
	p := h.Node.Pressure
	if !p.OK {
		return distinctReasons(p.Explain())
	}
	if len(latencyWarnings(v, h.Name)) == 0 {
		return nil
	}
	return distinctReasons(p.Value.CPU.Explain(), p.Value.Memory.Explain())
}

// distinctReasons returns all without empty messages and duplicates.
func distinctReasons(all ...i18n.Text) []i18n.Text {
	var out []i18n.Text
	for _, why := range all {
		if !why.IsZero() && !containsText(out, why) {
			out = append(out, why)
		}
	}
	return out
}
