package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestRestoreFromAMemberThatIsNotListed(t *testing.T) {
	f, c := stories.Serving().Dead("m3").Facts, choices()
	c.Source, c.Rewind = "survivor:m3", true
	p, err := plan.Build(f, diagnose.Diagnose(f), c)
	if err != nil || p.Source.Member != "m3" || p.Loss.Proven || p.Loss.Revisions.OK {
		t.Errorf("got source %q with loss %+v, %v; want m3 with an unknown loss", p.Source.ID, p.Loss, err)
	}
}
