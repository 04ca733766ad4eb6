package verify

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

func TestContentIsReportedFromTheJournal(t *testing.T) {
	for outcome, x := range map[string]struct {
		want casefile.CheckResult
		says string
	}{
		`{"keys": 2, "revision": 7}`: {hasPassed, "2 keys at revision 7"},
		`{}`:                         {casefile.NotApplicable, "compacted"},
		"it timed out":               {casefile.NotKnown, ""},
	} {
		v := verifierAfterRun(action.Wake{}, outcome)
		v.Plan.Expect.ContentFrom = "a"
		wantCheck(t, v.seedContent(), x.want, x.says)
	}
}
