package diagnose

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The shares, in per cent, from which on a machine's own load explains an etcd
// that is late: tasks that wait for a CPU, time that the hypervisor took away,
// scheduling periods without quota, and time in which everything waits for
// memory, or for a disk.
const (
	muchCPUWait   = 50
	muchSteal     = 20
	muchThrottled = 10
	muchMemory    = 10
	muchDiskWait  = 50
)

// late are what an etcd says that comes too late, and slow how often it has to.
const slow = 5

// complains gives the lines in which a machine's etcd says that it is late.
func (v view) complains(host string) []string {
	var out []string
	for _, s := range components(v.said(cluster.SaidLateHeartbeat, cluster.SaidSlowApply, cluster.SaidLinearizableSlow), "etcd") {
		if s.host == host && s.sign.Count >= slow {
			out = append(out, s.evidence())
		}
	}
	return out
}

// slowDisk tells a machine whose etcd has measured that its disk is slow: then
// the machine's load explains nothing.
func (v view) slowDisk(host string) bool {
	for _, m := range v.members {
		if k := m.facts.Metrics; m.cfg.Host == host && k.OK && (k.Value.FsyncP99 > slowFsync || k.Value.CommitP99 > slowCommit) {
			return true
		}
	}
	return false
}

// withoutCPU says by what a machine has no time for its etcd.
func withoutCPU(h cluster.HostFacts) []string {
	var why []string
	p := h.Node.Pressure.Value
	if c := p.CPU; c.OK && c.Value.Some >= muchCPUWait {
		why = append(why, fmt.Sprintf("/proc/pressure/cpu: tasks waited for a CPU in %.0f %% of the last minute", c.Value.Some))
	}
	if s := p.Steal; s.OK && s.Value >= muchSteal {
		why = append(why, fmt.Sprintf("/proc/stat: the hypervisor gave %.0f %% of the CPUs' time to others", s.Value))
	}
	if t := p.Throttled; t.OK && t.Value >= muchThrottled {
		why = append(why, fmt.Sprintf("cpu.stat: etcd's control group was out of its quota in %.0f %% of its periods", t.Value))
	}
	return why
}

// hardlyAny is the share of the last minute in which tasks waited for a CPU, from which on
// nothing on a machine is done in time.
const hardlyAny = 90

// late tells an API server that may only have had no time: beside a member that serves, on
// a machine on which hardly anything is done in time. What it did not do in time says
// nothing then of the way to its etcd; its own log would.
func (v view) late(a apiView) bool {
	h, _ := v.facts.Host(a.host)
	if c := h.Node.Pressure.Value.CPU; !c.OK || c.Value.Some < hardlyAny {
		return false
	}
	if slices.ContainsFunc(components(v.said(cluster.SaidEtcdUnreachable), "kube-apiserver"), func(s said) bool { return s.host == a.host }) {
		return false
	}
	serves := slices.ContainsFunc(v.members, func(m memberView) bool { return m.cfg.Host == a.host && m.state == StateServing })
	hangs := a.api.Layer == cluster.LayerTCP || a.api.Layer == cluster.LayerTLS
	_, check := failedEtcd(a)
	return serves && v.alive && (hangs || check && !slices.ContainsFunc(a.api.Ready.Value.Failed, func(name string) bool { return !ofEtcd(name) }))
}

// lateAPIs says what the API servers of a machine did not do in time.
func (v view) lateAPIs(host string) []string {
	var out []string
	for _, a := range v.apis(true) {
		if a.host == host && v.late(a) {
			out = append(out, a.api.URL+" did not answer in time how it is")
		}
	}
	return out
}

// outOfTime says why a member that does not answer may only have had no time to do
// so; empty when its machine has time, or when it is known that it cannot answer.
func (v view) outOfTime(m memberView) []string {
	h, _ := v.facts.Host(m.cfg.Host)
	if m.state != StateStuck || m.facts.Process.Value.Frozen || m.facts.Live.Reason == cluster.ReasonRefused {
		return nil
	}
	why := withoutCPU(h)
	if p := h.Node.Pressure.Value.Memory; p.OK && p.Value.Full >= muchMemory {
		why = append(why, fmt.Sprintf("/proc/pressure/memory: everything waited for memory in %.0f %% of the last minute", p.Value.Full))
	}
	if p := h.Node.Pressure.Value.IO; p.OK && p.Value.Full >= muchDiskWait {
		why = append(why, fmt.Sprintf("/proc/pressure/io: everything waited for a disk in %.0f %% of the last minute", p.Value.Full))
	}
	return why
}

// perhapsSlow tells that a quorum serves, or would be there if those members served
// that may only have had no time to answer, and that no other has to be started.
func (v view) perhapsSlow() bool {
	slow := 0
	for _, m := range v.members {
		if v.votes(m) && m.state == StateStopped {
			return false // starting it harms nobody
		}
		if v.votes(m) && (m.state == StateServing || m.state == StateNoQuorum || len(v.outOfTime(m)) > 0) {
			slow++
		}
	}
	return (v.alive || slow >= v.quorum) && slices.ContainsFunc(v.members, func(m memberView) bool { return len(v.outOfTime(m)) > 0 })
}

// waiting gives what a machine's kernel says of tasks that wait for its disks.
func (v view) waiting(host string) []string {
	h, _ := v.facts.Host(host)
	if io := h.Node.Pressure.Value.IO; h.Node.Pressure.OK && io.OK {
		return []string{fmt.Sprintf("/proc/pressure/io: tasks waited for a disk in %.0f %% of the last minute", io.Value.Some)}
	}
	return nil
}

// pressureMissing gives the reasons why a machine's load is unknown. What the
// kernel does not measure is missed only where etcd says that it is late.
func (v view) pressureMissing(h cluster.HostFacts) []string {
	p := h.Node.Pressure
	if !p.OK {
		return reasons(p.Why)
	}
	if len(v.complains(h.Name)) == 0 {
		return nil
	}
	return reasons(p.Value.CPU.Why, p.Value.Memory.Why)
}

// reasons leaves out what is empty or said already.
func reasons(all ...string) []string {
	var out []string
	for _, why := range all {
		if why != "" && !slices.Contains(out, why) {
			out = append(out, why)
		}
	}
	return out
}
