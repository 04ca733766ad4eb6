package local

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

// markAstray recognizes a member whose settings lead etcd to an empty directory, while its data dir has
// the cluster's data. The etcd that runs there has the member's name and address, and often its IDs,
// but says nothing about the member.
func markAstray(ctx context.Context, m cluster.Member, tls cluster.TLS, f cluster.MemberFacts) cluster.MemberFacts {
	start, live := f.Start.Value, f.Live
	if dataDirDiffers := start.Unmounted || start.UnexpectedDir != "" && start.UnexpectedDir == start.DataDir; !dataDirDiffers {
		return f
	}
	own, _, err := clusterIn(ctx, m.DataDir, m.WALDir)
	if err != nil || own == "" {
		return f
	}
	if stray := m; live.Reason == cluster.ReasonOtherEtcd { // it was not asked, because its process did not look like the member's
		stray.DataDir = start.DataDir
		live = etcd.Live(ctx, stray, tls)
	}
	servesOwn := live.OK && live.Value.KubeSystemUID.Value == own
	servesNew := live.OK && live.Value.KubeSystemUID.OK && !servesOwn && live.Value.Revision < cluster.YoungClusterLimit
	if start.Unmounted { // its container's files can only be seen through the running etcd
		f.Start.Value.Astray = live.Reason == cluster.ReasonRefused || servesNew || servesOwn && f.Process.Value.Running
	} else {
		other, isNew, err := clusterIn(ctx, start.DataDir, "")
		f.Start.Value.Astray = err == nil && isNew && other != own
	}
	if f.Start.Value.Astray && servesNew {
		f.Live = cluster.WithReason(cluster.ReasonOtherEtcd, cluster.Unknown[cluster.LiveMember]("the etcd at %s started empty in %s, and does not use %s", live.Value.Endpoint, start.DataDir, m.DataDir))
		f.Process, f.Health = cluster.Is(cluster.ProcessFacts{Unit: f.Process.Value.Unit}), nil
		f.Metrics = cluster.Unknown[cluster.EtcdMetrics]("%s", f.Live.Explain())
	}
	return f
}

// clusterIn returns the UID of kube-system in a data dir, or "". isNew is true if the directory is
// empty, or its cluster was bootstrapped only recently.
func clusterIn(ctx context.Context, dataDir, walDir string) (uid string, isNew bool, err error) {
	dir, objects, err := datadir.InspectUnlocked(ctx, dataDir, walDir)
	if err != nil {
		return "", false, err
	}
	defer objects.Close()
	if dir.State != cluster.DirData {
		return "", dir.State == cluster.DirAbsent || dir.State == cluster.DirEmpty, nil
	}
	err = objects.Each(ctx, func(key, value []byte) error {
		if string(key) != kube.Root+"namespaces/kube-system" {
			return nil
		}
		namespace, err := kube.Decode(string(key), value)
		uid = namespace.UID
		return err
	})
	return uid, dir.DB.OK && dir.DB.Value.Revision < cluster.YoungClusterLimit && dir.Log.OK && dir.Log.Value.Restored == 0, err
}
