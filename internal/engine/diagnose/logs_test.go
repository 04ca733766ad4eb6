package diagnose

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func withLog(l cluster.Log) memberView {
	m := onDisk(cluster.DB{})
	m.facts.Disk.Value.Log = cluster.Is(l)
	return m
}

func TestShareRequest(t *testing.T) {
	type first = cluster.TermStart
	for pair, want := range map[[2]first]bool{
		{{Term: 2, Sum: 7}, {Term: 2, Sum: 7}}: true,
		{{Term: 2, Sum: 7}, {Term: 2, Sum: 8}}: false,
		{{Term: 2, Sum: 7}, {Term: 3, Sum: 7}}: false,
		{{Term: 2}, {Term: 2}}:                 false,
	} {
		if shareRequest(withLog(cluster.Log{Terms: pair[:1]}), withLog(cluster.Log{Terms: pair[1:]})) != want {
			t.Errorf("shareRequest(%+v) = %v, want %v", pair, !want, want)
		}
	}
}

func TestRemovedByForce(t *testing.T) {
	by := withLog(cluster.Log{Forced: []uint64{50}})
	for _, x := range []struct {
		log  cluster.Log
		want bool
	}{
		{cluster.Log{FirstIndex: 50, LastIndex: 50}, true},
		{cluster.Log{FirstIndex: 51, LastIndex: 60}, false},
		{cluster.Log{FirstIndex: 1, LastIndex: 49}, false},
		{cluster.Log{LastIndex: 60}, false}, // only a snapshot record, no entries
		{cluster.Log{FirstIndex: 1, LastIndex: 60, Forced: []uint64{50}}, false},
	} {
		if got := removedByForce(by, withLog(x.log)); got.IsZero() == x.want {
			t.Errorf("%+v: got %q, want a contradiction = %t", x.log, got, x.want)
		}
	}
}

// A db shows which entries are committed only if its member is stopped. Otherwise the db and the WAL
// were read at different times.
func TestCommittedUpTo(t *testing.T) {
	damage := func(k cluster.DamageKind) func(*cluster.MemberFacts) {
		return func(m *cluster.MemberFacts) { m.Disk.Value.Damage = []cluster.Damage{{Kind: k}} }
	}
	for name, x := range map[string]struct {
		change func(*cluster.MemberFacts)
		want   uint64
	}{
		"stopped":         {func(*cluster.MemberFacts) {}, 90},
		"running":         {func(m *cluster.MemberFacts) { m.Process = cluster.Is(cluster.ProcessFacts{Running: true}) }, 80},
		"damaged":         {damage(cluster.DamageDB), 80},
		"another history": {damage(cluster.DamageOtherLog), 80},
	} {
		m := withLog(cluster.Log{Commit: 80, LastIndex: 100})
		m.facts.Disk.Value.DB.Value.ConsistentIndex = 90
		if x.change(&m.facts); committedUpTo(m) != x.want {
			t.Errorf("%s: up to entry %d, want %d", name, committedUpTo(m), x.want)
		}
	}
}

func TestLineageOfStoppedMembers(t *testing.T) {
	member := func(name string, id cluster.ID, listed ...string) memberView {
		m := withLog(cluster.Log{})
		m.cfg.Name, m.facts.Disk.Value.ClusterID = name, cluster.Is(id)
		for _, l := range listed {
			m.facts.Disk.Value.DB.Value.Members = append(m.facts.Disk.Value.DB.Value.Members, cluster.MemberEntry{Name: l})
		}
		return m
	}
	for name, members := range map[string][]memberView{
		"it lists more of the members": {member("a", 1, "a"), member("b", 1, "b"), member("c", 2, "a", "b", "c")},
		"more of them hold it":         {member("a", 1, "a"), member("b", 2, "b"), member("c", 2, "c")},
	} {
		if got := lineageOf(members); got.Value != 2 {
			t.Errorf("%s: got lineage %s, want 2", name, got.Value)
		}
	}
}
