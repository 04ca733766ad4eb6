package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func serviceFixtures() []Fixture {
	silent := func(c diagnose.Code, cause cluster.Cause) Fixture {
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
		{Code: diagnose.AlreadyBootstrapped, Break: func(w *World) { w.Gone("m2").Logged("m2", "etcd", cluster.CauseBootstrapped, 3) }},
		silent(diagnose.WipedRejoin, cluster.CauseWiped),
		silent(diagnose.LogLostEntries, cluster.CauseLogLost),
		silent(diagnose.MemberNameUnknown, cluster.CauseNameUnknown),
		silent(diagnose.PortInUse, cluster.CausePortInUse),
		silent(diagnose.EtcdBadFlag, cluster.CauseBadFlag),
		silent(diagnose.EtcdPermission, cluster.CausePermission),
		{Code: diagnose.EtcdPermission, Break: func(w *World) {
			w.Dead("m2").Logged("m2", "etcd", cluster.CauseBootstrapped, 3)
			w.Member("m2").Disk.Value.Barred = "/d/m2/member/wal is drwx------ of root, and etcd runs as etcd"
		}},
		silent(diagnose.EtcdTLSFile, cluster.CauseTLSFile),
		silent(diagnose.EtcdDowngrade, cluster.CauseDowngrade),
		silent(diagnose.EtcdOldStore, cluster.CauseOldStore),
		silent(diagnose.EtcdTooManyLearners, cluster.CauseTooManyLearners),
		{Code: diagnose.NoSpaceAlarm, Break: alarm("NOSPACE")},
		{Code: diagnose.CorruptAlarm, Break: alarm("CORRUPT")},
		{Code: diagnose.CorruptAlarm, Break: func(w *World) { // all members reject Salvor, but their health endpoints show the alarm
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live = cluster.Unknown[cluster.LiveMember]("remote error: tls: bad certificate").WithReason(cluster.ReasonRejected)
				w.Member(n).Health[0].Health = cluster.Is(cluster.HealthAnswer{Status: 503, Reason: "ALARM CORRUPT"})
				w.Member(n).Health[0].Ready = cluster.Is(cluster.APIHealth{Status: 503, Failed: []string{"data_corruption"}, Passed: 2})
			}
		}},
		{Code: diagnose.QuotaFullOfData, Break: func(w *World) { alarm("NOSPACE")(w); w.Member("m2").Live.Value.DBInUse = 2<<30 - 1 }},
		{Code: diagnose.NearQuota, Break: func(w *World) {
			w.Member("m2").Live.Value.DBSize, w.Member("m2").Live.Value.DBInUse = 1900<<20, 1800<<20
		}},
		{Code: diagnose.Fragmented, Break: func(w *World) { w.Member("m2").Live.Value.DBSize = 900 << 20 }},
		{Code: diagnose.AuthLockout, Break: func(w *World) {
			w.Member("m2").Live.Value.Linearizable = cluster.Unknown[bool]("etcdserver: user name is empty").WithReason(cluster.ReasonLogin)
		}},
		{Code: diagnose.RequestTooLarge, Break: func(w *World) { w.Logged("m2", "kube-apiserver", cluster.CauseTooLarge, 2) }},
		{Code: diagnose.VersionHazard, Break: version("3.5.4", "m1", "m2", "m3")},
		{Code: diagnose.VersionZombies, Break: version("3.5.20", "m1", "m2", "m3")},
		{Code: diagnose.VersionsMixed, Break: version("3.5.30", "m2")},
		{Code: diagnose.VersionRace, Break: func(w *World) { w.Member("m2").Live.Value.Version = "3.6.4" }},
		{Code: diagnose.Defragmenting, Break: func(w *World) { w.Member("m2").Metrics.Value.Defragmenting = true }},
		{Code: diagnose.DiskSlow, Break: func(w *World) { w.Member("m2").Metrics.Value.FsyncP99 = 4.096 }},
		{Code: diagnose.LateHeartbeats, Break: func(w *World) { w.Logged("m2", "etcd", cluster.CauseLateHeartbeat, 40) }},
		{Code: diagnose.LeaderUnstable, Break: func(w *World) { w.Member("m2").Metrics.Value.LeaderChanges = 5000 }},
		{Code: diagnose.LeaseLost, Break: func(w *World) { w.Logged("m2", "kube-controller-manager", cluster.CauseLeaseLost, 2) }},
		{Code: diagnose.MemberIsolated, Break: func(w *World) { w.NoQuorum("m2") }},
		{Code: diagnose.NoQuorumThoughLive, Break: func(w *World) { w.NoQuorum("m1", "m2", "m3") }},
		{Code: diagnose.QuorumLost, Break: func(w *World) { w.Dead("m2", "m3").NoQuorum("m1") }},
		{Code: diagnose.MemberStopped, Break: func(w *World) { w.Dead("m2") }},
		{Code: diagnose.MemberStuck, Break: func(w *World) {
			w.Dead("m2")
			w.Member("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7})
		}},
	}
}
