package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// These rows cover the symptoms that clients see: timeouts, crash loops, passing health checks and
// nodes that are not ready.
func TestClientSymptomLookAlikes(t *testing.T) {
	checkLookAlikes(t, append(timeoutRows(), append(serviceRows(), nodeRows()...)...))
}

func timeoutRows() []lookAlike {
	at := stories.HealthyControlPlane().Facts.At
	expire := func(m *cluster.MemberFacts, use int) { m.Certificates[use].Value.NotAfter = at.Add(-time.Minute) }
	silent := func(w *stories.World) { // m2 is running but does not respond
		w.Dead("m2")
		w.Member("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
		w.Member("m2").Live.Why = "context deadline exceeded"
	}
	return []lookAlike{
		{"apply request took too long, and the disk is fast", func(w *stories.World) { w.Logged("m1", "etcd", cluster.CauseSlowApply, 50) }, []lookAlikeCase{
			{func(w *stories.World) { w.Node("m1").Pressure.Value.CPU.Value.Some = 90 }, rules.CPUStarved, []rules.Code{rules.DiskSlow, rules.QuorumLost}},
			{func(w *stories.World) {
				w.Node("m1").Pressure.Value.CPU.Value.Some = 90
				w.Member("m1").Metrics.Value.FsyncP99 = 4
			}, rules.DiskSlow, []rules.Code{rules.CPUStarved}}}},
		{"writes time out, reads of one member do not", nothing, []lookAlikeCase{
			{func(w *stories.World) { w.Dead("m2", "m3").NoQuorum("m1") }, rules.QuorumLost, []rules.Code{rules.RestoredAlone, rules.WALBehindDB}},
			{func(w *stories.World) { w.Dead("m1").Damaged("m1", cluster.DamageBehind) }, rules.WALBehindDB, []rules.Code{rules.QuorumLost, rules.RestoredAlone}},
			{func(w *stories.World) { // each member lists only itself
				for i, n := range []string{"m1", "m2", "m3"} {
					id := cluster.ID(i + 1)
					list := []cluster.MemberEntry{{ID: 0x8e9e05c52164694d, Name: n, PeerURLs: []string{"http://localhost:2380"}}}
					w.Member(n).Live.Value.ClusterID, w.Member(n).Live.Value.Members = id, cluster.Is(list)
					w.Member(n).Disk.Value.ClusterID, w.Member(n).Disk.Value.DB.Value.Members = cluster.Is(id), list
				}
			}, rules.RestoredAlone, []rules.Code{rules.QuorumLost, rules.WALBehindDB}}}},
		{"context deadline exceeded", nothing, []lookAlikeCase{
			{func(w *stories.World) { w.Dead("m2", "m3").NoQuorum("m1") }, rules.QuorumLost, []rules.Code{rules.CertExpired, rules.MemberIsolated}},
			{func(w *stories.World) { silent(w); expire(w.Member("m2"), 0) }, rules.CertExpired, []rules.Code{rules.QuorumLost, rules.MemberIsolated, rules.CertWrongName}},
			{func(w *stories.World) { w.ExpireCert("apiserver-etcd-client", "m2") }, rules.APIEtcdClientExpired, []rules.Code{rules.CertExpired, rules.QuorumLost}},
			{func(w *stories.World) {
				silent(w)
				w.Member("m2").Certificates[1].Value.DNSNames = []string{"elsewhere"}
			}, rules.CertWrongName, []rules.Code{rules.CertExpired}},
			{func(w *stories.World) { w.NoQuorum("m2") }, rules.MemberIsolated, []rules.Code{rules.QuorumLost, rules.MemberStopped}},
			{func(w *stories.World) { w.Dead("m2") }, rules.MemberStopped, []rules.Code{rules.MemberIsolated, rules.CertExpired}},
			{func(w *stories.World) { silent(w); w.Member("m2").Metrics.Value.Defragmenting = true }, rules.Defragmenting, []rules.Code{rules.CertExpired, rules.MemberStopped}},
			{silent, rules.MemberStuck, []rules.Code{rules.Defragmenting, rules.CertExpired, rules.MemberStopped}}}},
		{"etcd logs late heartbeats", func(w *stories.World) { w.Logged("m1", "etcd", cluster.CauseLateHeartbeat, 50) }, []lookAlikeCase{
			{nothing, rules.LateHeartbeats, []rules.Code{rules.DiskSlow, rules.CPUStarved, rules.Defragmenting}},
			{func(w *stories.World) { w.Node("m1").Pressure.Value.Steal.Value = 50 }, rules.CPUStarved, []rules.Code{rules.DiskSlow}},
			{func(w *stories.World) { w.Member("m1").Metrics.Value.Defragmenting = true }, rules.Defragmenting, []rules.Code{rules.DiskSlow, rules.CPUStarved}}}},
	}
}

func serviceRows() []lookAlike {
	unready := func(failed ...string) func(*stories.World) {
		return func(w *stories.World) {
			w.API("m2").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: failed, Passed: 30})
		}
	}
	return []lookAlike{
		{"the API server runs but is never ready", nothing, []lookAlikeCase{
			{unready("etcd"), rules.APIEtcdUnreachable, []rules.Code{rules.APICannotDecrypt, rules.APIBadFlag}},
			{func(w *stories.World) {
				unready("informer-sync")(w)
				w.Logged("m2", "kube-apiserver", cluster.CauseNoEncryptionKey, 9)
			}, rules.APICannotDecrypt, []rules.Code{rules.APIEtcdUnreachable, rules.APIDown}},
			{unready("informer-sync"), rules.APINotReady, []rules.Code{rules.APICannotDecrypt, rules.APIEtcdUnreachable}}}},
		{"tokens are refused", func(w *stories.World) { w.Logged("m2", "kube-apiserver", cluster.CauseTokenSignature, 19) }, []lookAlikeCase{
			{nothing, rules.TokenRejected, []rules.Code{rules.SAKeyDiffers, rules.KubeconfigExpired}},
			{func(w *stories.World) {
				w.Fingerprint("m2", "service-account-public").Digest = cluster.Is("another-digest-there")
			}, rules.SAKeyDiffers, []rules.Code{rules.KubeconfigExpired}}}},
		{"pods are not created, and no error is logged", nothing, []lookAlikeCase{
			{func(w *stories.World) {
				w.EachObjects(func(o *cluster.APIObjects) { o.Leases.Value[0].Renewed = o.LeasesAt.Add(-time.Hour) })
			}, rules.LeaseUnrenewed, []rules.Code{rules.ControllersDown, rules.WebhookDeadlock, rules.NoSpaceAlarm}},
			{func(w *stories.World) {
				w.EachObjects(func(o *cluster.APIObjects) { o.FailClosedWebhooks.Value[0].BackendReady = false })
			},
				rules.HookBackendDown, []rules.Code{rules.LeaseUnrenewed, rules.NoSpaceAlarm}}}},
		{"everything is green, and nothing changes", nothing, []lookAlikeCase{
			{nospace, rules.NoSpaceAlarm, []rules.Code{rules.RVRegressed}},
			{func(w *stories.World) { w.Logged("m2", "kubelet", cluster.CauseRVTooLarge, 9) }, rules.RVRegressed, []rules.Code{rules.NoSpaceAlarm}}}},
		{"responses differ between requests", nothing, []lookAlikeCase{
			{func(w *stories.World) { w.Dead("m2"); w.Member("m2").Disk.Value.Log.Value.Commit = 5000 }, rules.SameIDOtherHistory, []rules.Code{rules.Diverged, rules.SingleMemberBoot, rules.RVRegressed}},
			{func(w *stories.World) { // a version with a known corruption bug, but no divergence yet
				for _, n := range []string{"m1", "m2", "m3"} {
					w.Member(n).Live.Value.Version = "3.5.2"
				}
			}, rules.VersionHazard, []rules.Code{rules.Diverged, rules.SameIDOtherHistory}},
			{func(w *stories.World) { w.Logged("m2", "kubelet", cluster.CauseRVTooLarge, 9) }, rules.RVRegressed, []rules.Code{rules.Diverged, rules.SingleMemberBoot}},
			{func(w *stories.World) { w.Objects("m3").Leases.Value[0].Holder = "hm3_c" }, rules.LeadersDisagree, []rules.Code{rules.Diverged, rules.LeaseUnrenewed}}}},
	}
}

func nodeRows() []lookAlike {
	gone := func(w *stories.World) {
		w.EachObjects(func(o *cluster.APIObjects) {
			for i := range o.Nodes.Value[:3] {
				o.Nodes.Value[i].Ready, o.Nodes.Value[i].Why = false, "NodeStatusUnknown: Kubelet stopped posting node status."
			}
		})
	}
	return []lookAlike{
		{"nodes are not ready", gone, []lookAlikeCase{
			{func(w *stories.World) { w.ExpireCert("kubelet-client", "m1", "m2", "m3") }, rules.KubeletCertExpired, []rules.Code{rules.BalancerDown, rules.RVRegressed}},
			{func(w *stories.World) { w.ExpireCert("apiserver", "m1", "m2", "m3") }, rules.APICertExpired, []rules.Code{rules.KubeletCertExpired, rules.BalancerDown}},
			{func(w *stories.World) {
				for _, n := range []string{"m1", "m2", "m3"} {
					w.Balancer(n).Layer, w.Balancer(n).Ready = cluster.LayerNone, cluster.Unknown[cluster.APIHealth]("not reached")
				}
			}, rules.BalancerDown, []rules.Code{rules.KubeletCertExpired, rules.RVRegressed}},
			{func(w *stories.World) { w.Logged("m1", "kubelet", cluster.CauseRVTooLarge, 9) }, rules.RVRegressed, []rules.Code{rules.KubeletCertExpired, rules.BalancerDown}},
			{nothing, rules.NodesDown, []rules.Code{rules.KubeletCertExpired, rules.BalancerDown, rules.RVRegressed}}}},
		{"one node is not ready", nothing, []lookAlikeCase{{func(w *stories.World) { // the pod network is missing; the kubelet and its certificate are fine
			w.EachObjects(func(o *cluster.APIObjects) {
				o.Nodes.Value[3].Ready, o.Nodes.Value[3].Why = false, "KubeletNotReady: container runtime network not ready: cni plugin not initialized"
			})
		}, rules.NodesNotReady, []rules.Code{rules.NodesDown, rules.KubeletCertExpired, rules.BalancerDown}}}},
	}
}

// When nodes fail together, their common cause is reported as the cause of NodesDown.
func TestNotReadyNodesHaveCommonCause(t *testing.T) {
	row := nodeRows()[0]
	for _, c := range row.cases {
		w := stories.HealthyControlPlane()
		row.symptom(w)
		c.fact(w)
		f, ok := find(diagnose.Diagnose(w.Facts), rules.NodesDown)
		if !ok || (len(f.CausedBy) > 0) != (c.want != rules.NodesDown) {
			t.Errorf("with cause %s: got %+v, want it linked to that cause", c.want, f)
		}
	}
}

// These failures are found although other tools report them as healthy, valid or verified.
func TestFailuresThatLookHealthy(t *testing.T) {
	at := stories.HealthyControlPlane().Facts.At
	for name, c := range map[string]struct {
		make func(*stories.World)
		want rules.Code
	}{
		"no alarm is raised, and the members differ": {func(w *stories.World) {
			w.Member("m2").Live.Value.HashKV.Value.Hash, w.Member("m2").Live.Value.CommonHash.Value.Hash = 9, 9
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live.Value.Alarms = cluster.Is([]cluster.Alarm{})
			}
		}, rules.Diverged},
		"check-expiration reads 364 days on disk, and an old certificate is served by the API server": {func(w *stories.World) {
			w.API("m2").Certificate.Value.SHA256, w.API("m2").Certificate.Value.NotAfter = "sha-old", at.Add(-time.Hour)
		}, rules.APIServesOldCert},
		"etcd serves an old certificate": {func(w *stories.World) {
			c := w.Member("m2").Certificates[0].Value
			c.Source, c.SHA256, c.NotAfter = "served:https://m2:2379", "sha-old", at.Add(-time.Hour)
			w.Member("m2").Certificates = append(w.Member("m2").Certificates, cluster.Is(c))
		}, rules.ServesOldCert},
		"snapshot status accepts a corrupted file": {func(w *stories.World) {
			w.Facts.Hosts[0].Snapshots[0].Trailer = cluster.TrailerWrong
		}, rules.BackupUnusable},
		"snapshot status accepts a truncated file": {func(w *stories.World) {
			w.Facts.Hosts[0].Snapshots[0].Trailer = cluster.TrailerMissing
		}, rules.BackupNoDigest},
		"/readyz says ok although etcd rejects all clients": {func(w *stories.World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live.Value.Linearizable = cluster.WithReason(cluster.ReasonLogin, cluster.Unknown[bool]("etcdserver: user name is empty"))
			}
		}, rules.AuthLockout},
		"a restored cluster has kept its cluster ID": {func(w *stories.World) {
			w.Dead("m3")
			w.Member("m3").Disk.Value.Log.Value.Commit = 5000
		}, rules.SameIDOtherHistory},
	} {
		w := stories.HealthyControlPlane()
		c.make(w)
		d := diagnose.Diagnose(w.Facts)
		if _, ok := find(d, c.want); !ok || d.Scenario == diagnose.Healthy && c.want != rules.APIServesOldCert && c.want != rules.ServesOldCert && c.want != rules.BackupUnusable && c.want != rules.BackupNoDigest {
			t.Errorf("%s: got %s with %v, want finding %s", name, d.Scenario, codesOf(d), c.want)
		}
	}
}
