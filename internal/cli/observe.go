package cli

import (
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/workflow"
)

// verdictOf turns a diagnosis into the error that stands for its exit code.
func verdictOf(d diagnose.Diagnosis) error {
	switch {
	case d.Scenario == diagnose.Unreachable, d.Scenario == diagnose.AllLost && d.Level.Data == diagnose.DUnknown:
		return workflow.ErrUnseen
	case d.Scenario == diagnose.Healthy && len(d.Unknown) == 0 && !worrying(d):
		return nil
	case d.Scenario == diagnose.Healthy && !worrying(d):
		return workflow.ErrUnseen
	}
	return errFindings
}

// worrying tells whether a cluster that serves has findings all the same, such
// as a certificate that ends soon.
func worrying(d diagnose.Diagnosis) bool {
	for _, f := range d.Findings {
		if f.Severity != diagnose.Info {
			return true
		}
	}
	return false
}
