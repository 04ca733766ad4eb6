package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func dataFixtures() []Fixture {
	damage := func(c rules.Code, k cluster.DamageKind) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.Dead("m2").Damaged("m2", k) }}
	}
	return []Fixture{
		{Code: rules.DataDirLost, Break: func(w *World) { w.Gone("m2") }},
		{Code: rules.AllMembersLost, Break: func(w *World) { w.Gone("m1", "m2", "m3") }},
		{Code: rules.DataDirForeign, Break: func(w *World) { w.Dead("m2"); w.Member("m2").Disk.Value.State = cluster.DirForeign }},
		damage(rules.WALMissing, cluster.DamageWALMissing),
		damage(rules.WALDamaged, cluster.DamageWAL),
		damage(rules.WALTornTail, cluster.DamageTornTail),
		damage(rules.DBDamaged, cluster.DamageDB),
		damage(rules.DBTruncated, cluster.DamageDBTruncated),
		damage(rules.SnapDBMissing, cluster.DamageDBMissing),
		damage(rules.WALBehindDB, cluster.DamageBehind),
		damage(rules.WALOfOtherHistory, cluster.DamageOtherLog),
		damage(rules.OldMembers, cluster.DamageOldMembers),
		{Code: rules.DiskReverted, Break: func(w *World) { w.Dead("m1", "m2", "m3").Reverted("m1", "m2") }},
		{Code: rules.DirOfOtherMember, Break: func(w *World) { w.Dead("m2").Member("m2").Disk.Value.MemberID = w.Member("m1").Disk.Value.MemberID }},
		{Code: rules.RestoredBeside, Break: func(w *World) {
			d := &w.Dead("m2").Member("m2").Disk.Value
			d.Log.Value = cluster.Log{Term: 1, Commit: 3, SnapshotIndex: 3, Restored: 3, FirstIndex: 1, LastIndex: 3, LastTerm: 1, Intact: true}
			d.DB.Value.ConsistentIndex, d.DB.Value.Term, d.DB.Value.Revision = 3, 1, 50
		}},
		{Code: rules.VersionSkipped, Break: func(w *World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				m := w.Dead(n).Member(n)
				m.Disk.Value.DB.Value.ClusterVersion, m.Process.Value.Version = "3.4.0", "3.7.3"
			}
		}},
		{Code: rules.DBBehindLog, Break: func(w *World) { w.Dead("m2"); w.Member("m2").Disk.Value.Log.Value.SnapshotIndex = 95 }},
		{Code: rules.QuorumGone, Break: func(w *World) { w.Gone("m2", "m3").NoQuorum("m1") }},
		{Code: rules.SameIDOtherHistory, Break: func(w *World) { w.Dead("m2"); w.Member("m2").Disk.Value.Log.Value.Commit = 5000 }},
	}
}
