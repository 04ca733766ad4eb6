package plan

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/diagnose/stories"
)

func TestNoMemberJoinsFromAnIncompleteWAL(t *testing.T) {
	learner := stories.Serving()
	learner.M("m3").Live.Value.Learner = true
	for name, c := range map[string]struct {
		world      *stories.World
		incomplete string
		want       error
	}{
		"a member is lost":              {stories.Serving().Gone("m3"), "m2", ErrRefused},
		"a learner awaits its vote":     {learner, "m2", ErrRefused},
		"a member only has to start":    {stories.Serving().Dead("m3"), "m2", nil},
		"the WAL of the one to replace": {hashed(1, 1, 2), "m3", nil},
	} {
		c.world.M(c.incomplete).Disk.Value.Log.Value.Incomplete = true
		f := c.world.Facts
		if _, err := Build(f, diagnose.Diagnose(f), Choices{Case: "c", Token: "t", Source: "quorum"}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
