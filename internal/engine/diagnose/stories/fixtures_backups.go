package stories

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func backupFixtures() []Fixture {
	snap := func(w *World) *cluster.SnapshotFacts { return &w.Facts.Hosts[0].Snapshots[0] }
	const name, interrupted = "20260102-030305-test-k3f9", "it takes a recovery that is killed, as in the tests of internal/cli"
	changed := i18n.Verbatim("m1 has accepted writes that this case has not seen")
	unfinished := func(obstacle i18n.Text, rewind string) func(*World) {
		return func(w *World) {
			w.Facts.Unfinished = cluster.UnfinishedCase{Name: name, Step: "stop-member@m1", Obstacle: obstacle, Rewind: rewind}
			w.Facts.Hosts[0].Cases = []cluster.CaseRecord{{Name: name, Began: observedAt().Add(-time.Minute), Entries: 3}}
		}
	}
	return []Fixture{
		{Code: rules.CaseUnfinished, Uncaptured: interrupted, Break: unfinished(i18n.Text{}, "")},
		{Code: rules.RewindUnfinished, Uncaptured: interrupted, Break: unfinished(changed, "snapshot:hm1:/backup/nightly.db")},
		{Code: rules.CaseAbandoned, Uncaptured: interrupted, Break: unfinished(changed, "")},
		{Code: rules.BackupUnusable, Break: func(w *World) { snap(w).Trailer = cluster.TrailerWrong }},
		{Code: rules.BackupUnusable, Break: func(w *World) {
			snap(w).Damage = []cluster.Damage{{Kind: cluster.DamageDB, What: "page 7 has the wrong type"}}
		}},
		{Code: rules.BackupNoDigest, Break: func(w *World) { snap(w).Trailer = cluster.TrailerMissing }},
		{Code: rules.BackupOtherCluster, Break: func(w *World) {
			snap(w).DB.Value.Members = []cluster.MemberEntry{{ID: 1, Name: "foreign", PeerURLs: []string{"https://foreign:2380"}}}
		}},
		{Code: rules.BackupNone, Break: func(w *World) {
			w.Facts.Hosts[0].Snapshots = nil
			w.Facts.Hosts[0].Node.Places[0].Files = cluster.Is(0)
		}},
		{Code: rules.BackupStale, Break: func(w *World) { snap(w).Modified = observedAt().Add(-14 * 24 * time.Hour) }},
		{Code: rules.BackupIncomplete, Break: func(w *World) {
			w.Facts.Hosts[0].Node.Places[0].Parts = cluster.Is([]string{cluster.PartCA, cluster.PartEtcdCA})
		}},
		{Code: rules.BackupNeverProven, Break: func(w *World) { w.WithoutVault() }},
		{Code: rules.BackupNeverProven, Break: func(w *World) { w.Facts.Backups.Value[0].Proven = time.Time{} }},
		{Code: rules.BackupSameDisk, Break: func(w *World) {
			for i, f := range w.Node("m1").FileSystems {
				if f.Value.Role == "snapshots" {
					w.Node("m1").FileSystems[i].Value.Device = 1
				}
			}
		}},
	}
}
