package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// OwnCluster makes a member a single-member cluster that reports itself as healthy.
func OwnCluster(w *World, n string) { ownCluster(w, n, otherClusterID) }

func ownCluster(w *World, n string, id cluster.ID) {
	list := []cluster.MemberEntry{{ID: 0x8e9e05c52164694d, Name: n, PeerURLs: []string{"http://localhost:2380"}}}
	w.Member(n).Live.Value.ClusterID, w.Member(n).Live.Value.Members = id, cluster.Is(list)
	w.Member(n).Disk.Value.ClusterID = cluster.Is(id)
	w.Member(n).Disk.Value.DB.Value.Members = list
}

func memberFixtures() []Fixture {
	learner := func(name string) func(*World) {
		return func(w *World) {
			list := append(memberEntries("m1", "m2", "m3"), cluster.MemberEntry{ID: 9, Name: name, PeerURLs: []string{"https://m4:2380"}, Learner: true})
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live.Value.Members, w.Member(n).Live.Value.AppliedIndex = cluster.Is(list), 101
			}
		}
	}
	return []Fixture{
		{Code: rules.SingleMemberBoot, Break: func(w *World) { OwnCluster(w, "m3") }},
		{Code: rules.ClusterIDMismatch, Break: func(w *World) { OwnCluster(w, "m3") }},
		{Code: rules.RestoredAlone, Break: func(w *World) { ownCluster(w, "m1", 1); ownCluster(w, "m2", 2); ownCluster(w, "m3", 3) }},
		{Code: rules.DataLeftBehind, Break: func(w *World) {
			w.Member("m1").Disk.Value.Log.Value.FromBootstrap = true
			w.Dead("m3").Member("m3").Disk.Value.ClusterID = cluster.Is(cluster.ID(0xbad))
		}},
		{Code: rules.HistoryRewound, Break: func(w *World) { w.Facts.Hosts[0].Snapshots[0].DB.Value.Revision = 9_000_000 }},
		Fixture{Code: rules.ClusterReplaced, Break: func(w *World) {
			w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "uid", Backup: "b-proven"})
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live.Value.KubeSystemUID = cluster.Is("another")
			}
		}}.uncaptured("needs a vault: the tests of package cli replace a real cluster"),
		{Code: rules.VoterNotConfigured, Break: func(w *World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Live.Value.Members = cluster.Is(append(memberEntries("m1", "m2", "m3"), cluster.MemberEntry{ID: 9, Name: "m9", PeerURLs: []string{"https://m9:2380"}}))
			}
		}},
		{Code: rules.VoterUnstarted, Break: func(w *World) { w.AddUnstartedVoter() }},
		{Code: rules.MemberRemoved, Break: func(w *World) {
			w.Dead("m3")
			for _, n := range []string{"m1", "m2"} {
				w.Member(n).Live.Value.Members = cluster.Is(memberEntries("m1", "m2"))
			}
		}},
		{Code: rules.LearnerUnstarted, Break: learner("")},
		{Code: rules.LearnerWaiting, Break: func(w *World) { w.Member("m3").Live.Value.Learner = true }},
		{Code: rules.PeerURLDrift, Break: func(w *World) { w.Facts.Config.Members[1].PeerURLs = []string{"https://10.1.1.1:2380"} }},
		{Code: rules.MembersDisagree, Break: func(w *World) { w.Member("m2").Live.Value.Leader = '2' }},
		{Code: rules.Diverged, Break: func(w *World) { // only the common revision shows it
			w.Member("m3").Live.Value.HashKV.Value.Revision = 91
			w.Member("m3").Live.Value.CommonHash.Value.Hash = 8
		}},
		{Code: rules.NoSpareMember, Break: func(w *World) { w.Dead("m3") }},
	}
}
