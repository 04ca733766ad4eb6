package diagnose

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of machines that lack memory, CPU time or open files.
const (
	OutOfMemory      Code = "out-of-memory"
	MemoryStarved    Code = "memory-starved"
	CPUStarved       Code = "cpu-starved"
	TooManyOpenFiles Code = "too-many-open-files"
)

// loadRules are machines that lack memory, CPU time or open files.
func loadRules() []rule {
	return []rule{
		{
			code: OutOfMemory, severity: Warning, needs: []Need{NeedKernel, NeedRuns},
			find: findOutOfMemory, gives: []string{"component", "line"},
			rate: rateOutOfMemory, passing: true,
			title: text{"Process killed, out of memory", "进程因内存不足被杀（OOM）"},
			finding: text{
				"{subject}: a process was killed, as far as can be seen because memory ran out: {line}.",
				"{subject}：有进程被杀，从现有信息看是内存不足：{line}。",
			},
			repair: text{
				"Give the machine more memory and pause clients that list everything. Start API servers one at a time, behind a closed load balancer.",
				"增加内存，暂停会全量 LIST 的客户端。先关闭负载均衡，再逐台启动 API server。",
			},
			wrong: text{
				"Restarting all API servers at once: every client lists everything again, and they are killed again.",
				"同时重启所有 API server：所有客户端重新全量 LIST，它们会再次被杀。",
			},
			messages:   []string{"Out of memory: Killed process", "OOMKilled", "exit code 137", "Failed with result 'oom-kill'"},
			references: []string{"kubernetes/kubernetes#65954"},
		},
		{
			code: MemoryStarved, severity: Warning, needs: []Need{NeedPressure},
			causes: []Code{OutOfMemory},
			find:   findMemoryStarved, gives: []string{"share"},
			passing: true,
			title:   text{"Machine is short of memory", "机器内存严重不足"},
			finding: text{
				"{subject}: for {share} % of the last minute all work waited for memory. The machine is thrashing, and everything on it is slow.",
				"{subject}：最近一分钟有 {share} % 的时间，所有任务都在等内存。机器在频繁换页，其上一切都变慢。",
			},
			repair: text{
				"Find what takes the memory (`ps`, the kubelet's metrics). After an outage let API servers back in one at a time behind a closed load balancer: each start lists everything.",
				"找出占用内存的进程（`ps`、kubelet 指标）。故障之后先关闭负载均衡，再逐台放入 API server：每次启动都会全量 LIST。",
			},
			wrong: text{
				"Restarting all API servers at once.",
				"同时重启所有 API server。",
			},
			references: []string{"kubernetes/kubernetes#65954", "Linux Documentation/accounting/psi.rst"},
		},
		{
			code: CPUStarved, severity: Info, needs: []Need{NeedPressure, NeedLogs, NeedMetrics},
			causes: []Code{MemoryStarved},
			find:   findCPUStarved, gives: []string{"why"},
			rate: rateLoad, passing: true,
			title: text{"etcd does not get enough CPU", "etcd 得不到足够的 CPU"},
			finding: text{
				"{subject}: etcd is slow because the machine has no CPU time for it: {why}. The log blames a slow disk; here it is not the disk.",
				"{subject}：etcd 响应慢，原因是机器没有足够的 CPU 给它：{why}。日志里说 likely from slow disk，但这里不是磁盘的问题。",
			},
			repair: text{
				"Move other load off the machine, raise etcd's CPU quota or weight, or give the virtual machine dedicated CPUs. etcd recovers by itself.",
				"移走机器上的其他负载，调高 etcd 的 CPU 配额或权重，或为虚拟机分配独占 CPU。etcd 会自行恢复。",
			},
			wrong: text{
				"Replacing the disk because the log blames it. Restarting members in turn: each restart is an election.",
				"看到日志怪磁盘就去换盘；轮流重启成员：每重启一次就多一次选举。",
			},
			messages:   []string{"leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk", "apply request took too long"},
			references: []string{"Linux Documentation/accounting/psi.rst"},
		},
		{
			code: TooManyOpenFiles, severity: Warning, needs: []Need{NeedLogs},
			find: findSigns(cluster.SaidTooManyFiles), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Too many open files", "打开的文件数达到上限"},
			finding: text{
				"{subject}: {component} cannot open more files: {line}.",
				"{subject}：{component} 无法再打开文件：{line}。",
			},
			repair: text{
				"Raise LimitNOFILE of that unit (etcd wants 40000 or more) and restart it.",
				"调高该 unit 的 LimitNOFILE（etcd 需要 40000 以上）并重启它。",
			},
			wrong: text{
				"Rebooting the machine: the limit stays the same.",
				"重启机器：上限不会变。",
			},
			messages: []string{"too many open files", "file descriptor limit of etcd process is too low"},
		},
	}
}

// etcdOutOfFiles reports whether etcd's own log is behind a TooManyOpenFiles finding. The
// limit is per process, so another component's log does not explain a failure of etcd.
func (v view) etcdOutOfFiles(subject string) bool {
	return slices.ContainsFunc(v.said(cluster.SaidTooManyFiles), func(s said) bool { return s.subject == subject && s.component == "etcd" })
}

// findOutOfMemory finds the hosts whose kernel says that it killed for want of
// memory, or on which who started a process says so of its control group. Where
// the kernel cannot be heard, a SIGKILL of what is down may be one, too.
func findOutOfMemory(v view) []sighting {
	out := findKernel(cluster.SaidOOM)(v)
	for _, h := range v.facts.Hosts {
		for _, r := range v.ended(h.Name) {
			switch {
			case r.Last.Value.OutOfMemory() && (!runsNow(r) || v.fresh(h, r)): // else it is over
				out = append(out, sighting{h.Name, []any{r.Component, fmt.Sprintf("%s (%s)", r.Component, r.Last.Value.Reason)}, []string{runLine(r)}})
			case v.perhapsStarved(h, r):
				out = append(out, sighting{h.Name, []any{r.Component, fmt.Sprintf("%s (SIGKILL)", r.Component)}, []string{runLine(r)}})
			}
		}
	}
	return merged(out)
}

// perhapsStarved tells a SIGKILL that the kernel may have sent: its messages cannot
// be read, what was killed does not run, and a quorum of etcd serves. Without one
// kubelets kill what their probes find dead.
func (v view) perhapsStarved(h cluster.HostFacts, r cluster.Run) bool {
	return r.Last.Value.Killed() && !h.Node.Kernel.OK && v.alive && !runsNow(r)
}

// rateOutOfMemory is certain of what who started the process knows of the last
// minutes, and takes a SIGKILL alone for what it is.
func rateOutOfMemory(v view, s sighting) (Confidence, []string) {
	killed, past := false, false
	h, _ := v.facts.Host(s.subject)
	for _, r := range v.ended(s.subject) {
		switch said := slices.Contains(s.evidence, runLine(r)); {
		case said && r.Last.Value.OutOfMemory() && v.fresh(h, r):
			return Certain, nil
		case said && r.Last.Value.OutOfMemory():
			past = true
		case said:
			killed = true
		}
	}
	switch {
	case past:
		return Possible, []string{"it was killed some time ago; why it does not run now may be another reason"}
	case killed:
		return Possible, []string{"all that is known is a SIGKILL, which a kubelet whose probe failed and an operator send, too; the kernel's messages would tell"}
	}
	return rateSign(v, s)
}

// findMemoryStarved finds machines on which everything waits for memory.
func findMemoryStarved(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		p := h.Node.Pressure
		if m := p.Value.Memory; h.Reached.OK && p.OK && m.OK && m.Value.Full >= muchMemory {
			line := fmt.Sprintf("/proc/pressure/memory: everything waited for memory in %.0f %% of the last minute, something in %.0f %%", m.Value.Full, m.Value.Some)
			out = append(out, sighting{h.Name, []any{fmt.Sprintf("%.0f", m.Value.Full)}, append([]string{line}, v.complains(h.Name)...)})
		}
	}
	return out
}

// findCPUStarved finds machines whose etcd says that it is late, whose disk is
// not the reason, and which have no time for it. The load alone is no fault.
func findCPUStarved(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		said := append(v.complains(h.Name), v.lateAPIs(h.Name)...)
		if !h.Reached.OK || len(said) == 0 || v.slowDisk(h.Name) {
			continue
		}
		if why := withoutCPU(h); len(why) > 0 {
			out = append(out, sighting{h.Name, []any{why[0]}, append(why, said...)})
		}
	}
	return out
}

// rateLoad: the kernel tells what waits, not that etcd was among it.
func rateLoad(view, sighting) (Confidence, []string) { return Likely, nil }
