package diagnose_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestQuorumNeeds(t *testing.T) {
	withFourth := func(learner bool) *stories.World {
		w := stories.Serving()
		for _, n := range []string{"m1", "m2", "m3"} {
			list := &w.Member(n).Live.Value.Members.Value
			*list = append(slices.Clone(*list), cluster.MemberEntry{ID: 99, PeerURLs: peerURLs("m4"), Learner: learner})
		}
		return w
	}
	for name, c := range map[string]struct {
		world *stories.World
		want  bool
	}{
		"two others serve":          {stories.Serving(), false},
		"one is unreachable":        {stories.Serving().Unreached("m3"), true},
		"it does not serve itself":  {stories.Serving().Dead("m1"), false},
		"a voter that never joined": {withFourth(false), true},
		"a learner":                 {withFourth(true), false},
		"there is no quorum":        {stories.Serving().Dead("m1", "m2", "m3"), false},
	} {
		if got := diagnose.QuorumNeeds(c.world.Facts, "m1"); got != c.want {
			t.Errorf("%s: QuorumNeeds = %t, want %t", name, got, c.want)
		}
	}
}
