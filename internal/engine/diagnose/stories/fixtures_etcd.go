package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func serviceFixtures() []Fixture {
	silent := func(c diagnose.Code, cause cluster.Cause) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.Dead("m2").Said("m2", "etcd", cause, 3) }}
	}
	alarm := func(kind string) func(*World) {
		return func(w *World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				w.M(n).Live.Value.Alarms = cluster.Is([]cluster.Alarm{{MemberID: '1', Type: kind}})
			}
		}
	}
	version := func(v string, ns ...string) func(*World) {
		return func(w *World) {
			for _, n := range ns {
				w.M(n).Live.Value.Version = v
			}
		}
	}
	return []Fixture{
		{Code: diagnose.AlreadyBootstrapped, Break: func(w *World) { w.Gone("m2").Said("m2", "etcd", cluster.SaidBootstrapped, 3) }},
		silent(diagnose.WipedRejoin, cluster.SaidWiped),
		silent(diagnose.LogLostEntries, cluster.SaidLogLost),
		silent(diagnose.MemberNameUnknown, cluster.SaidNameUnknown),
		silent(diagnose.PortInUse, cluster.SaidPortInUse),
		silent(diagnose.EtcdBadFlag, cluster.SaidBadFlag),
		silent(diagnose.EtcdPermission, cluster.SaidPermission),
		{Code: diagnose.EtcdPermission, Break: func(w *World) {
			w.Dead("m2").Said("m2", "etcd", cluster.SaidBootstrapped, 3)
			w.M("m2").Disk.Value.Barred = "/d/m2/member/wal is drwx------ of root, and etcd runs as etcd"
		}},
		silent(diagnose.EtcdTLSFile, cluster.SaidTLSFile),
		silent(diagnose.EtcdDowngrade, cluster.SaidDowngrade),
		silent(diagnose.EtcdOldStore, cluster.SaidOldStore),
		silent(diagnose.EtcdTooManyLearners, cluster.SaidTooManyLearners),
		{Code: diagnose.NoSpaceAlarm, Break: alarm("NOSPACE")},
		{Code: diagnose.CorruptAlarm, Break: alarm("CORRUPT")},
		{Code: diagnose.CorruptAlarm, Break: func(w *World) { // all members reject Salvor, but their health endpoints show the alarm
			for _, n := range []string{"m1", "m2", "m3"} {
				w.M(n).Live = cluster.Unknown[cluster.LiveMember]("remote error: tls: bad certificate").For(cluster.ReasonRejected)
				w.M(n).Health[0].Health = cluster.Is(cluster.HealthAnswer{Status: 503, Reason: "ALARM CORRUPT"})
				w.M(n).Health[0].Ready = cluster.Is(cluster.APIHealth{Status: 503, Failed: []string{"data_corruption"}, Passed: 2})
			}
		}},
		{Code: diagnose.QuotaFullOfData, Break: func(w *World) { alarm("NOSPACE")(w); w.M("m2").Live.Value.DBInUse = 2<<30 - 1 }},
		{Code: diagnose.NearQuota, Break: func(w *World) { w.M("m2").Live.Value.DBSize, w.M("m2").Live.Value.DBInUse = 1900<<20, 1800<<20 }},
		{Code: diagnose.Fragmented, Break: func(w *World) { w.M("m2").Live.Value.DBSize = 900 << 20 }},
		{Code: diagnose.AuthLockout, Break: func(w *World) {
			w.M("m2").Live.Value.Linearizable = cluster.Unknown[bool]("etcdserver: user name is empty").For(cluster.ReasonLogin)
		}},
		{Code: diagnose.RequestTooLarge, Break: func(w *World) { w.Said("m2", "kube-apiserver", cluster.SaidTooLarge, 2) }},
		{Code: diagnose.VersionHazard, Break: version("3.5.4", "m1", "m2", "m3")},
		{Code: diagnose.VersionZombies, Break: version("3.5.20", "m1", "m2", "m3")},
		{Code: diagnose.VersionsMixed, Break: version("3.5.30", "m2")},
		{Code: diagnose.VersionRace, Break: func(w *World) { w.M("m2").Live.Value.Version = "3.6.4" }},
		{Code: diagnose.Defragmenting, Break: func(w *World) { w.M("m2").Metrics.Value.Defragmenting = true }},
		{Code: diagnose.DiskSlow, Break: func(w *World) { w.M("m2").Metrics.Value.FsyncP99 = 4.096 }},
		{Code: diagnose.LateHeartbeats, Break: func(w *World) { w.Said("m2", "etcd", cluster.SaidLateHeartbeat, 40) }},
		{Code: diagnose.LeaderUnstable, Break: func(w *World) { w.M("m2").Metrics.Value.LeaderChanges = 5000 }},
		{Code: diagnose.LeaseLost, Break: func(w *World) { w.Said("m2", "kube-controller-manager", cluster.SaidLeaseLost, 2) }},
		{Code: diagnose.MemberIsolated, Break: func(w *World) { w.Alone("m2") }},
		{Code: diagnose.NoQuorumThoughLive, Break: func(w *World) { w.Alone("m1", "m2", "m3") }},
		{Code: diagnose.QuorumLost, Break: func(w *World) { w.Dead("m2", "m3").Alone("m1") }},
		{Code: diagnose.MemberStopped, Break: func(w *World) { w.Dead("m2") }},
		{Code: diagnose.MemberStuck, Break: func(w *World) {
			w.Dead("m2")
			w.M("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7})
		}},
	}
}
