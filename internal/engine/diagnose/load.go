package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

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
func (v view) latencyWarnings(host string) []i18n.Text {
	var out []i18n.Text
	for _, s := range fromComponents(v.logMatches(cluster.CauseLateHeartbeat, cluster.CauseSlowApply, cluster.CauseLinearizableSlow), "etcd") {
		if s.host == host && s.sign.Count >= minSlowWarnings {
			out = append(out, s.evidence())
		}
	}
	return out
}

// slowDisk reports whether etcd's metrics on a host show a slow disk. The disk is then the cause,
// not the host's load.
func (v view) slowDisk(host string) bool {
	for _, m := range v.members {
		if k := m.facts.Metrics; m.cfg.Host == host && k.OK && (k.Value.FsyncP99 > slowFsync || k.Value.CommitP99 > slowCommit) {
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
func (v view) apiStarved(a apiView) bool {
	h, _ := v.facts.Host(a.host)
	if c := h.Node.Pressure.Value.CPU; !c.OK || c.Value.Some < severeCPUWait {
		return false
	}
	if slices.ContainsFunc(fromComponents(v.logMatches(cluster.CauseEtcdUnreachable), "kube-apiserver"), func(s logMatch) bool { return s.host == a.host }) {
		return false
	}
	serves := slices.ContainsFunc(v.members, func(m memberView) bool { return m.cfg.Host == a.host && m.state == StateServing })
	hangs := a.api.Layer == cluster.LayerTCP || a.api.Layer == cluster.LayerTLS
	_, check := failedEtcd(a)
	return serves && v.quorumServing && (hangs || check && !slices.ContainsFunc(a.api.Ready.Value.Failed, func(name string) bool { return !isEtcdCheck(name) }))
}

// starvedAPIs returns the evidence that a host's API servers timed out for lack of CPU time.
func (v view) starvedAPIs(host string) []i18n.Text {
	var out []i18n.Text
	for _, a := range v.apis(true) {
		if a.host == host && v.apiStarved(a) {
			out = append(out, i18n.Textf("%s: the health check timed out", a.api.URL))
		}
	}
	return out
}

// overloadEvidence returns the evidence that an unresponsive member may only be slow. It returns nil
// if the host is not overloaded, or if the member is frozen or refuses connections.
func (v view) overloadEvidence(m memberView) []i18n.Text {
	h, _ := v.facts.Host(m.cfg.Host)
	if m.state != StateStuck || m.facts.Process.Value.Frozen || m.facts.Live.Reason == cluster.ReasonRefused {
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

// mayOnlyBeSlow reports whether overload may be the only problem: no voter is stopped, and there is
// a quorum if the members that may only be slow are counted.
func (v view) mayOnlyBeSlow() bool {
	running := 0
	for _, m := range v.members {
		if v.isVoter(m) && m.state == StateStopped {
			return false // starting a stopped member is harmless
		}
		if v.isVoter(m) && (m.state == StateServing || m.state == StateNoQuorum || len(v.overloadEvidence(m)) > 0) {
			running++
		}
	}
	return (v.quorumServing || running >= v.quorum) && slices.ContainsFunc(v.members, func(m memberView) bool { return len(v.overloadEvidence(m)) > 0 })
}

// ioPressure describes how long tasks on a host waited for I/O.
func (v view) ioPressure(host string) []i18n.Text {
	h, _ := v.facts.Host(host)
	if io := h.Node.Pressure.Value.IO; h.Node.Pressure.OK && io.OK {
		return []i18n.Text{i18n.Textf("/proc/pressure/io: tasks waited for I/O for %.0f%% of the last minute", io.Value.Some)}
	}
	return nil
}

// pressureMissing returns the reasons why a host's load is unknown. Values that the kernel does not
// measure matter only if etcd reports that it is slow.
func (v view) pressureMissing(h cluster.HostFacts) []i18n.Text {
	p := h.Node.Pressure
	if !p.OK {
		return distinctReasons(p.Explain())
	}
	if len(v.latencyWarnings(h.Name)) == 0 {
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
