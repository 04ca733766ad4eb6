package selection

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestLaterClusterHasBeenInUseOnlyIfItIsOldAndLargeEnough(t *testing.T) {
	founded := noon.Add(-outlivedAfter)
	for name, c := range map[string]struct {
		objects cluster.Hazards
		want    bool
	}{
		"at both limits":  {cluster.Hazards{System: "new", Founded: founded, Objects: 10}, true},
		"too young":       {cluster.Hazards{System: "new", Founded: founded.Add(time.Second), Objects: 10}, false},
		"too small":       {cluster.Hazards{System: "new", Founded: founded, Objects: 9}, false},
		"of unknown age":  {cluster.Hazards{System: "new", Objects: 10}, false},
		"a third cluster": {cluster.Hazards{System: "third", Founded: founded, Objects: 10}, false},
	} {
		old, later := &source{Candidate: Candidate{ID: "old"}}, &source{Candidate: Candidate{ID: "later"}, data: choice.Copy{Cluster: "new", Written: noon}}
		s := &sources{all: []*source{old, later}}
		s.v.SnapshotFiles = map[string]cluster.SnapshotFacts{"old": {Hazards: cluster.Is(cluster.Hazards{Objects: 30})}, "later": {Hazards: cluster.Is(c.objects)}}
		if got := s.hasBeenInUse(later, old); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
