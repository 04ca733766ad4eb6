package cli

import (
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/workflow"
)

// diagnosisError returns the error that selects the exit code for a diagnosis.
func diagnosisError(d diagnose.Diagnosis) error {
	switch {
	case d.Scenario == diagnose.Unreachable, d.Scenario == diagnose.AllLost && d.Level.Data == diagnose.DUnknown:
		return workflow.ErrUnobserved
	case d.Scenario == diagnose.Healthy && len(d.Unknown) == 0 && !hasWarnings(d):
		return nil
	case d.Scenario == diagnose.Healthy && !hasWarnings(d):
		return workflow.ErrUnobserved
	}
	return errFindings
}

// hasWarnings reports whether any finding is more than informational. Even a healthy cluster can
// have one, such as a certificate that expires soon.
func hasWarnings(d diagnose.Diagnosis) bool {
	for _, f := range d.Findings {
		if f.Severity != diagnose.Info {
			return true
		}
	}
	return false
}
