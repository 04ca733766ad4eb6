package plan

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestNoMemberJoinsFromAnIncompleteWAL(t *testing.T) {
	learner := stories.Serving()
	learner.Member("m3").Live.Value.Learner = true
	for name, c := range map[string]struct {
		world      *stories.World
		incomplete string
		want       error
	}{
		"a member is lost":              {stories.Serving().Gone("m3"), "m2", ErrRefused},
		"a learner needs promotion":     {learner, "m2", ErrRefused},
		"a member only has to start":    {stories.Serving().Dead("m3"), "m2", nil},
		"the WAL of the one to replace": {hashed(1, 1, 2), "m3", nil},
	} {
		c.world.Member(c.incomplete).Disk.Value.Log.Value.Incomplete = true
		f := c.world.Facts
		if _, err := Build(f, diagnose.Diagnose(f), Choices{Case: "c", Token: "t", Source: "quorum"}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestRefusalAndDiagnosisNameTheSameRebuildSource(t *testing.T) {
	learner, diverged := stories.Serving(), stories.Serving().Gone("m3")
	learner.Member("m3").Live.Value.Learner = true
	diverged.Member("m1").Live.Value.Idle, diverged.Member("m2").Live.Value.Idle = true, true
	diverged.Member("m1").Live.Value.Revision -= 17
	diverged.Member("m1").Disk.Value.DB.Value.Revision -= 17
	for name, c := range map[string]struct {
		world            *stories.World
		incomplete, want string
	}{
		"a member is lost":          {stories.Serving().Gone("m3"), "m2", "salvor restore survivor:m1"},
		"a learner needs promotion": {learner, "m2", "salvor restore survivor:m1"},
		"m2 has more writes":        {diverged, "m1", "salvor restore survivor:m2"},
	} {
		c.world.Member(c.incomplete).Disk.Value.Log.Value.Incomplete = true
		d := diagnose.Diagnose(c.world.Facts)
		_, err := Build(c.world.Facts, d, Choices{Case: "c", Token: "t"})
		if d.Next != c.want || !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: next is %q and the error is %v, want %q in both", name, d.Next, err, c.want)
		}
	}
}
