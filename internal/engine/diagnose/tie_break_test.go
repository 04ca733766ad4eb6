package diagnose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// withHashes returns a cluster with one member for each hash. A member with the hash 0 is stopped.
func withHashes(hashes ...uint32) *stories.World {
	var names []string
	for i := range hashes {
		names = append(names, fmt.Sprint("m", i+1))
	}
	w := stories.ServingMembers(names...)
	for i, name := range names {
		w.Member(name).Live.Value.HashKV = cluster.Is(cluster.HashKV{Revision: 90, Hash: hashes[i]})
		if hashes[i] == 0 {
			w.Dead(name)
		}
	}
	return w
}

func TestTiedMembers(t *testing.T) {
	for _, c := range []struct {
		hashes []uint32
		want   string
	}{
		{[]uint32{1, 1, 0}, ""},
		{[]uint32{1, 1, 2}, ""},
		{[]uint32{1, 2, 0}, "m1 m2"},
		{[]uint32{1, 1, 2, 2, 0}, "m1 m3"},
		{[]uint32{1, 1, 1, 2, 0}, ""},
	} {
		w := withHashes(c.hashes...)
		if got := strings.Join(diagnose.TiedMembers(w.Facts), " "); got != c.want {
			t.Errorf("hashes %v: got %q, want %q", c.hashes, got, c.want)
		}
	}
}

func TestAdviceInATie(t *testing.T) {
	differsFrom := func(members ...string) *stories.World {
		w := withHashes(1, 2, 0)
		w.Member("m3").HashComparison = &cluster.HashComparison{Different: members}
		return w
	}
	const explain, list = "salvor explain etcd-members-diverged", "salvor diagnose --verbose"
	for name, c := range map[string]struct {
		world                 *stories.World
		action, next, rebuild string
	}{
		"no tie":             {withHashes(1, 1, 0).Gone("m3"), diagnose.ActReplace, "salvor recover", "salvor restore survivor:m1"},
		"m3 is lost":         {withHashes(1, 2, 0).Gone("m3"), diagnose.ActChoose, explain, list},
		"m3 is stopped":      {withHashes(1, 2, 0), diagnose.ActStart, "salvor recover", list},
		"m3 may match m2":    {differsFrom("m1"), diagnose.ActStart, "salvor recover", list},
		"m3 matches neither": {differsFrom("m1", "m2"), diagnose.ActChoose, explain, list},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		var actions []string
		for _, a := range d.Allowed {
			if a.Action != diagnose.ActRepair {
				actions = append(actions, a.Action)
			}
		}
		if rebuild := diagnose.RebuildCommand(c.world.Facts, d); !slices.Equal(actions, []string{c.action}) || d.Next != c.next || rebuild != c.rebuild {
			t.Errorf("%s: got %v, %q and %q, want %s, %q and %q", name, actions, d.Next, rebuild, c.action, c.next, c.rebuild)
		}
	}
}

func TestTieBreakerNeedsAMajorityOfFive(t *testing.T) {
	for _, c := range []struct{ name, same, different, next string }{
		{"a majority", "m3 m4", "m1 m2", "salvor restore survivor:m3"},
		{"too few are comparable", "m3", "m1 m2", "salvor recover"},
		{"the matches have diverged since", "m2 m3", "m1 m4", "salvor recover"},
		{"none differs", "m3 m4", "", "salvor recover"},
	} {
		w := withHashes(1, 1, 2, 2, 0)
		w.Member("m5").HashComparison = &cluster.HashComparison{Same: strings.Fields(c.same), Different: strings.Fields(c.different)}
		_, found := diagnose.TieBreaker(w.Facts)
		d := diagnose.Diagnose(w.Facts)
		if got := diagnose.RebuildCommand(w.Facts, d); found && got != c.next {
			t.Errorf("%s: the rebuild command is %q, want %q", c.name, got, c.next)
		}
		if got := d.Next; got != c.next || found == (c.next == "salvor recover") {
			t.Errorf("%s: next is %q, want %q; found a tie breaker: %t", c.name, got, c.next, found)
		}
	}
}
