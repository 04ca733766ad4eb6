package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func serviceFixtures() []Fixture {
	exitsWithLog := func(c rules.Code, cause cluster.Cause) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.Dead("m2").Logged("m2", "etcd", cause, 3) }}
	}
	alarm := func(kind string) func(*World) {
		return func(w *World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live.Value.Alarms = cluster.Is([]cluster.Alarm{{MemberID: '1', Type: kind}})
			}
		}
	}
	version := func(v string, ns ...string) func(*World) {
		return func(w *World) {
			for _, n := range ns {
				w.Member(n).Live.Value.Version = v
			}
		}
	}
	return []Fixture{
		{Code: rules.AlreadyBootstrapped, Break: func(w *World) { w.Gone("m2").Logged("m2", "etcd", cluster.CauseBootstrapped, 3) }},
		exitsWithLog(rules.WipedRejoin, cluster.CauseWiped),
		exitsWithLog(rules.LogLostEntries, cluster.CauseLogLost),
		exitsWithLog(rules.MemberNameUnknown, cluster.CauseNameUnknown),
		exitsWithLog(rules.PortInUse, cluster.CausePortInUse),
		exitsWithLog(rules.EtcdBadFlag, cluster.CauseBadFlag),
		exitsWithLog(rules.EtcdPermission, cluster.CausePermission),
		{Code: rules.EtcdPermission, Break: func(w *World) {
			w.Dead("m2").Logged("m2", "etcd", cluster.CauseBootstrapped, 3)
			w.Member("m2").Disk.Value.Barred = "/d/m2/member/wal is drwx------ of root, and etcd runs as etcd"
		}},
		exitsWithLog(rules.EtcdTLSFile, cluster.CauseTLSFile),
		exitsWithLog(rules.EtcdDowngrade, cluster.CauseDowngrade),
		exitsWithLog(rules.EtcdOldStore, cluster.CauseOldStore),
		exitsWithLog(rules.EtcdTooManyLearners, cluster.CauseTooManyLearners),
		{Code: rules.NoSpaceAlarm, Break: alarm("NOSPACE")},
		{Code: rules.CorruptAlarm, Break: alarm("CORRUPT")},
		{Code: rules.CorruptAlarm, Break: func(w *World) { // all members reject Salvor, but their health endpoints show the alarm
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live = cluster.WithReason(cluster.ReasonRejected, cluster.Unknown[cluster.LiveMember]("remote error: tls: bad certificate"))
				w.Member(n).Health[0].Health = cluster.Is(cluster.HealthAnswer{Status: 503, Reason: "ALARM CORRUPT"})
				w.Member(n).Health[0].Ready = cluster.Is(cluster.APIHealth{Status: 503, Failed: []string{"data_corruption"}, Passed: 2})
			}
		}},
		{Code: rules.QuotaFullOfData, Break: func(w *World) { alarm("NOSPACE")(w); w.Member("m2").Live.Value.DBInUse = 2<<30 - 1 }},
		{Code: rules.NearQuota, Break: func(w *World) {
			w.Member("m2").Live.Value.DBSize, w.Member("m2").Live.Value.DBInUse = 1900<<20, 1800<<20
		}},
		{Code: rules.Fragmented, Break: func(w *World) { w.Member("m2").Live.Value.DBSize = 900 << 20 }},
		{Code: rules.AuthLockout, Break: func(w *World) {
			w.Member("m2").Live.Value.Linearizable = cluster.WithReason(cluster.ReasonLogin, cluster.Unknown[bool]("etcdserver: user name is empty"))
		}},
		{Code: rules.RequestTooLarge, Break: func(w *World) { w.Logged("m2", "kube-apiserver", cluster.CauseTooLarge, 2) }},
		{Code: rules.VersionHazard, Break: version("3.5.4", "m1", "m2", "m3")},
		{Code: rules.VersionZombies, Break: version("3.5.20", "m1", "m2", "m3")},
		{Code: rules.VersionsMixed, Break: version("3.5.30", "m2")},
		{Code: rules.VersionRace, Break: func(w *World) { w.Member("m2").Live.Value.Version = "3.6.4" }},
		{Code: rules.Defragmenting, Break: func(w *World) { w.Member("m2").Metrics.Value.Defragmenting = true }},
		{Code: rules.DiskSlow, Break: func(w *World) { w.Member("m2").Metrics.Value.FsyncP99 = 4.096 }},
		{Code: rules.LateHeartbeats, Break: func(w *World) { w.Logged("m2", "etcd", cluster.CauseLateHeartbeat, 40) }},
		{Code: rules.LeaderUnstable, Break: func(w *World) { w.Member("m2").Metrics.Value.LeaderChanges = 5000 }},
		{Code: rules.LeaseLost, Break: func(w *World) { w.Logged("m2", "kube-controller-manager", cluster.CauseLeaseLost, 2) }},
		{Code: rules.MemberIsolated, Break: func(w *World) { w.NoQuorum("m2") }},
		{Code: rules.NoQuorumThoughLive, Break: func(w *World) { w.NoQuorum("m1", "m2", "m3") }},
		{Code: rules.QuorumLost, Break: func(w *World) { w.Dead("m2", "m3").NoQuorum("m1") }},
		{Code: rules.MemberStopped, Break: func(w *World) { w.Dead("m2") }},
		{Code: rules.MemberStuck, Break: func(w *World) {
			w.Dead("m2")
			w.Member("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7})
		}},
	}
}
