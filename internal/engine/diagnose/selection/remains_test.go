package selection

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestDBWithinAWALMustHaveItsTerm(t *testing.T) {
	var m view.Member
	m.Facts.Disk = cluster.Is(cluster.DataDir{MemberID: cluster.Is[cluster.ID](1)})
	m.Facts.Disk.Value.Log = cluster.Is(cluster.Log{FirstIndex: 1, LastIndex: 20, Terms: []cluster.TermStart{{Term: 3, From: 10}}})
	for name, c := range map[string]struct {
		index, term uint64
		want        bool
	}{
		"same term":          {15, 3, true},
		"other term":         {15, 2, false},
		"both terms unknown": {5, 0, false},
	} {
		db := cluster.DB{ConsistentIndex: c.index, Term: c.term, Members: []cluster.MemberEntry{{ID: 1}}}
		if got := dbMatchesWAL(db, m); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestAnUnreadDBIsNotCalledDamaged(t *testing.T) {
	for want, damage := range map[string][]cluster.Damage{"could not be read": {{Kind: cluster.DamageTornTail}}, "damaged": {{Kind: cluster.DamageDB}}} {
		var m view.Member
		m.Facts.Disk = cluster.Is(cluster.DataDir{State: cluster.DirData, DB: cluster.Unknown[cluster.DB]("permission denied"), Damage: damage})
		c := pageRecoveryOf(m)
		for _, text := range []string{c.Why.String(), c.Revision.Why, remainsDoubt(m).String()} {
			if first, _, _ := strings.Cut(text, ". "); !strings.Contains(first, want) || strings.Contains(first, "damaged") != (want == "damaged") {
				t.Errorf("damage %v: got %q, want %q", damage, text, want)
			}
		}
	}
}
