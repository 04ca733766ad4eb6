package heal

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// withoutM2 returns the facts of a failure of m2, with its member list entry replaced by others.
func withoutM2(code string, others ...cluster.MemberEntry) cluster.Facts {
	w := worldWithFailures(code)
	for _, name := range []string{"m1", "m3"} {
		list := &w.Member(name).Live.Value.Members.Value
		*list = append([]cluster.MemberEntry{(*list)[0], (*list)[2]}, others...)
	}
	return w.Facts
}

func TestRemovedMemberNeedsOperator(t *testing.T) {
	healthy := worldWithFailures("").Facts
	began := func(repair cluster.Repair) State {
		return State{Repairs: []Decision{{At: healthy.At.Add(-time.Hour), Need: Need{repair, "hm2", "hm2"}}}}
	}
	finished := began(cluster.ReplaceMember)
	finished.Remember(healthy, diagnose.Diagnose(healthy), "hm2", &Observation{})
	for _, c := range []struct {
		name, code string
		// own is the state of the healer on the member's host, other that of another healer.
		own, other State
		repair     bool
	}{
		{name: "data dir deleted", code: "etcd-data-dir-lost"},
		{name: "host shut down", code: "host-unreachable"},
		{name: "after a finished repair", code: "etcd-data-dir-lost", own: finished},
		{name: "after another kind of repair", code: "etcd-data-dir-lost", own: began(cluster.ClearSpace)},
		{name: "interrupted replacement", code: "etcd-data-dir-lost", own: began(cluster.ReplaceMember), repair: true},
		{name: "interrupted join", code: "etcd-data-dir-lost", own: began(cluster.JoinMachine), repair: true},
		{name: "replacement host", code: "node-reset", other: State{Ordered: []string{"hm2"}}, repair: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := withoutM2(c.code)
			s := Assess(f, diagnose.Diagnose(f), "")
			s.ConsultPeers(cluster.Heal{}, "hm1", map[string]cluster.Known[Status]{
				"hm1": cluster.Is(Status{State: c.other}), "hm2": cluster.Is(Status{State: c.own}),
			})
			s.Agreed = true
			var streak Streak
			var d Decision
			for range minObservations {
				d = streak.Decide(cluster.Heal{May: cluster.Repairs()}, s, nil)
			}
			if calls := ReasonOf(d.Call) == notRepairable; d.Act != c.repair || calls == c.repair {
				t.Errorf("got %+v, want a repair: %v, and otherwise a call", d, c.repair)
			}
		})
	}
}

func TestUnstartedMemberIsNotRemoved(t *testing.T) {
	f := withoutM2("etcd-data-dir-lost", cluster.MemberEntry{ID: 99, PeerURLs: []string{"https://m2:2380"}})
	if s := Assess(f, diagnose.Diagnose(f), ""); s.Down != "hm2" || s.Removed != "" {
		t.Errorf("got %+v, want hm2 down but not removed", s)
	}
}

func TestUnreadMemberListNeedsOperator(t *testing.T) {
	w := worldWithFailures("etcd-data-dir-lost")
	for _, name := range []string{"m1", "m3"} {
		w.Member(name).Live.Value.Members = cluster.Unknown[[]cluster.MemberEntry]("no time")
	}
	if s := Assess(w.Facts, diagnose.Diagnose(w.Facts), ""); s.Doubt.IsZero() {
		t.Errorf("got %+v, want a doubt, because the member may have been removed", s)
	}
}
