package verify

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

func TestStepIsEvidenceOnlyIfItIsDone(t *testing.T) {
	for name, c := range map[string]struct {
		entry casefile.Entry
		want  bool
	}{
		"it is done":           {casefile.Entry{Step: "a", Event: casefile.EventDone}, true},
		"it has failed":        {casefile.Entry{Step: "a", Event: casefile.EventFailed}, false},
		"another step is done": {casefile.Entry{Step: "other", Event: casefile.EventDone}, false},
	} {
		v := verifierAfterRun(action.RunHook{}, "{}")
		v.Journal = []casefile.Entry{c.entry}
		if got := v.ofSteps(action.KindRunHook).Missing().IsZero(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
