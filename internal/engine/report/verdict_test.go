package report

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

func TestVerdictNamesWhatWasNotChecked(t *testing.T) {
	v := casefile.Verdict{Passed: true, Checks: []casefile.Check{
		{Name: "members", Result: hasPassed},
		{Name: "content", Result: casefile.NotKnown, Optional: true, Text: i18n.New("verify.unknown", "Unknown: %v.", "etcd had compacted the data")},
		{Name: "canary", Result: casefile.NotApplicable, Text: i18n.Verbatim("The plan has none.")},
	}}
	var out strings.Builder
	if err := Verdict(&out, v, Options{}); err != nil || !strings.Contains(out.String(), "Not checked: content. ") {
		t.Errorf("got %v, want only the content to be named as unchecked:\n%s", err, out.String())
	}
}
