package rules

import (
	"fmt"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for a slow etcd.
const (
	LateHeartbeats Code = "etcd-late-heartbeats"
	LeaderUnstable Code = "etcd-leader-unstable"
)

// latencyRules detects what slows down a running etcd.
func latencyRules() []rule {
	return []rule{
		{
			code: LateHeartbeats, severity: Info, needs: []Need{NeedLogs, NeedMetrics},
			causes: []Code{CPUStarved, MemoryStarved, Defragmenting, DiskSlow},
			find:   findLateHeartbeats, params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "Leader's heartbeats are late",
			finding:  "{subject}: the leader's heartbeats are late: {line}. The log blames the disk. If fsyncs are fast, the cause is the CPU, a paused VM, or the network.",
			repair:   "Compare with the fsync times. Check for CPU steal, paused VMs and packet loss.",
			wrong:    "Blaming the disk because the log does.",
			messages: []string{"leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk"},
		},
		{
			code: LeaderUnstable, severity: Warning, needs: []Need{NeedMetrics},
			causes: []Code{CPUStarved, MemoryStarved, Defragmenting, DiskSlow, LateHeartbeats, ClockSkew},
			find:   findFrequentElections, params: []string{"changes", "hourly"},
			transient:  true,
			title:      "Leader changes too often",
			finding:    "{subject} has seen {changes} leader {change|changes}, {hourly} per hour.",
			repair:     "Find the cause: a slow disk, packet loss or too little CPU. Only then adjust the heartbeat and election timeouts, if at all.",
			wrong:      "Restarting members in turn: that causes more elections.",
			messages:   []string{"lost leader", "etcdserver: leader changed", "leaderelection lost"},
			references: []string{"kubernetes/kubernetes#74340"},
		},
	}
}

// manyLeaderChanges is the number of leader changes that is abnormal even if the member's uptime is unknown.
const manyLeaderChanges = 50

func findLateHeartbeats(v view.Cluster) []occurrence {
	return groupBySubject(loggedAtLeast(fromComponents(logMatches(v, cluster.CauseLateHeartbeat), "etcd"), minLateHeartbeats))
}

// findFrequentElections finds members that have seen abnormally frequent leader changes.
func findFrequentElections(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		metrics := m.Facts.Metrics
		if !metrics.OK || metrics.Value.LeaderChanges < 4 {
			continue
		}
		hours := 1.0
		if p := m.Facts.Process; p.OK && !p.Value.Since.IsZero() {
			hours = max(1, m.Now.Sub(p.Value.Since).Hours())
		} else if metrics.Value.LeaderChanges < manyLeaderChanges {
			continue
		}
		if perHour := float64(metrics.Value.LeaderChanges) / hours; perHour >= 8 {
			out = append(out, occurrenceOf(m.Config.Name, []any{metrics.Value.LeaderChanges, fmt.Sprintf("%.0f", perHour)},
				i18n.Textf("%d leader {change|changes} seen, %.0f per hour", metrics.Value.LeaderChanges, perHour)))
		}
	}
	return out
}
