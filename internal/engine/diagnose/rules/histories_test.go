package rules

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestMemberThatAgreesWithAnotherIsNotBlamed(t *testing.T) {
	member := func(name string) view.Member { return view.Member{Config: cluster.Member{Name: name}} }
	m, others := member("m1"), []view.Member{member("m2"), member("m3")}
	pair := func(other view.Member, forked bool) cluster.UserChanges {
		return cluster.UserChanges{Source: m.SourceID(), Other: other.SourceID(), Forked: forked}
	}
	for name, c := range map[string]struct {
		pairs  []cluster.UserChanges
		blamed bool
	}{
		"it differs from both":      {[]cluster.UserChanges{pair(others[0], true), pair(others[1], true)}, true},
		"it agrees with one":        {[]cluster.UserChanges{pair(others[0], false), pair(others[1], true)}, false},
		"the other is not compared": {[]cluster.UserChanges{pair(others[1], true)}, true},
	} {
		v := view.Cluster{Facts: cluster.Facts{Compared: cluster.Comparisons{Pairs: c.pairs}}}
		if why := contradictionOf(v, m, others); why.IsZero() == c.blamed {
			t.Errorf("%s: got %q, want it blamed: %t", name, why, c.blamed)
		}
	}
}
