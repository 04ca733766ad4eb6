package diagnose

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func TestFingerprintIgnoresTransientAndCausedFindings(t *testing.T) {
	for i, f := range []rules.Finding{{Code: rules.DataDirLost}, {Code: rules.DataDirLost, CausedBy: []rules.Code{rules.NodeReset}}, {Code: rules.NamespaceStuck}} {
		if changed := (Diagnosis{Findings: []rules.Finding{f}}).Fingerprint() != (Diagnosis{}).Fingerprint(); changed != (i == 0) {
			t.Errorf("%+v makes a plan stale: got %v, want %v", f, changed, i == 0)
		}
	}
}
