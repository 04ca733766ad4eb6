package local

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// withoutTakenURLs removes a member's URLs if another etcd listens there, so that no probe describes that one.
func (h localHost) withoutTakenURLs(ctx context.Context, m cluster.Member) cluster.Member {
	out := m
	if probe.InTime(ctx, nil, func() error { return node.CheckAddress(ctx, m, h.cfg.Members...) }) != nil {
		out.ClientURLs, out.PeerURLs = nil, nil
	}
	return out
}

// withoutForwardedStatus discards a status from another cluster while no process uses the member's data
// dir. The port's owner does not show such an etcd if the port is forwarded, as to a container.
func withoutForwardedStatus(f cluster.MemberFacts) cluster.MemberFacts {
	stopped := f.Process.OK && !f.Process.Value.Running && f.Start.Value.UnexpectedDir == ""
	live, onDisk := f.Live.Value, f.Disk.Value.ClusterID
	if stopped && f.Live.OK && onDisk.OK && onDisk.Value != live.ClusterID {
		f.Live = cluster.WithReason(
			cluster.ReasonOtherEtcd, cluster.Unknown[cluster.LiveMember]("%s belongs to another etcd (cluster %s), and no process uses %s",
				live.Endpoint, live.ClusterID, f.Disk.Value.Path))

		f.Metrics = cluster.Unknown[cluster.EtcdMetrics]("%s", f.Live.Explain())
	}
	return f
}

// markFreedPorts clears etcd's logged port conflicts if nothing listens at their address now.
func markFreedPorts(logs []cluster.LogFacts) {
	for _, l := range logs {
		for i, sign := range l.Signs.Value {
			if l.Component == "etcd" && sign.Cause == cluster.CausePortInUse {
				l.Signs.Value[i].Cleared = namesFreePort(sign.Sample)
			}
		}
	}
}

func namesFreePort(line string) bool {
	at, named := logscan.BusyAddress(line)
	if !named {
		return false
	}
	listeners, err := proc.Listeners(at)
	return err == nil && len(listeners) == 0
}
