package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Every finding was captured from a real fault or has a reason why not, but never both.
func TestUncaptured(t *testing.T) {
	captured, reasons := map[rules.Code]bool{}, map[rules.Code]string{}
	for _, x := range fixtures(t) {
		for _, c := range append(x.Also, x.Code) {
			captured[c] = true
		}
	}
	for _, x := range stories.Fixtures() {
		if x.Uncaptured != "" {
			reasons[x.Code] = x.Uncaptured
		}
	}
	for _, c := range rules.Codes() {
		switch why := reasons[c]; {
		case captured[c] && why != "":
			t.Errorf("%s was captured: its fixture needs no reason", c)
		case !captured[c] && why == "":
			t.Errorf("no fixture of a real fault shows %s: see testdata/captured/README.md", c)
		}
	}
}
