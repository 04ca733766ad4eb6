package command

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/workflow"
)

// TestDiagnosisErrorAtCritical checks that --fail-on critical ignores warnings, but still reports
// an incomplete observation.
func TestDiagnosisErrorAtCritical(t *testing.T) {
	warning := []rules.Finding{{Severity: rules.Warning}}
	critical := append([]rules.Finding{{Severity: rules.Critical}}, warning...)
	unknown := []i18n.Text{i18n.Stored("unknown.hidden", "cp-1")}
	for name, c := range map[string]struct {
		d    diagnose.Diagnosis
		want error
	}{
		"healthy":                       {diagnose.Diagnosis{Scenario: diagnose.Healthy}, nil},
		"healthy, something unseen":     {diagnose.Diagnosis{Scenario: diagnose.Healthy, Unknown: unknown}, workflow.ErrUnobserved},
		"a warning":                     {diagnose.Diagnosis{Scenario: diagnose.Degraded, Findings: warning}, nil},
		"a warning, something unseen":   {diagnose.Diagnosis{Scenario: diagnose.Degraded, Findings: warning, Unknown: unknown}, workflow.ErrUnobserved},
		"something critical and unseen": {diagnose.Diagnosis{Scenario: diagnose.Degraded, Findings: critical, Unknown: unknown}, exit.ErrFindings},
		"unreachable":                   {diagnose.Diagnosis{Scenario: diagnose.Unreachable, Findings: critical}, workflow.ErrUnobserved},
	} {
		if err := diagnosisErrorAt(c.d, rules.Critical); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
