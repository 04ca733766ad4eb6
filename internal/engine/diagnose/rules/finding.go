package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Code identifies a kind of failure. Codes never change.
type Code string

// Severity orders findings.
type Severity string

// The severities.
const (
	Critical Severity = "critical"
	Warning  Severity = "warning"
	Info     Severity = "info"
)

// Text returns the display name of the severity.
func (s Severity) Text() i18n.Text {
	switch s {
	case Critical:
		return i18n.Textf("critical")
	case Warning:
		return i18n.Textf("warning")
	case Info:
		return i18n.Textf("info")
	}
	return i18n.Verbatim(string(s))
}

// Finding is one detected problem, with its evidence.
type Finding struct {
	// Code identifies the kind of failure. Codes never change.
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	// Link is the link of a node that it concerns. It is absent if an older version made the diagnosis.
	Link cluster.LinkName `json:"link,omitempty"`
	// Subject is the affected member, host or file.
	Subject string `json:"subject"`
	// Text describes the problem.
	Text i18n.Text `json:"text"`
	// Evidence lists the observations that support the finding, in English.
	Evidence []string `json:"evidence"`
	// EvidenceText is Evidence as translatable messages. It is absent if an older version made the
	// diagnosis.
	EvidenceText []i18n.Text `json:"evidenceText,omitempty"`
	// CausedBy lists the codes of findings that explain this one. The short output omits a finding
	// that has a cause.
	CausedBy []Code `json:"causedBy,omitempty"`
	// Confidence is how certain the finding is.
	Confidence Confidence `json:"confidence,omitempty"`
	// Against lists the reasons to doubt the finding, in English.
	Against []string `json:"against,omitempty"`
	// AgainstText is Against as translatable messages.
	AgainstText []i18n.Text `json:"againstText,omitempty"`
}

// ExplainEvidence returns the finding's evidence, for printing.
func (f Finding) ExplainEvidence() []i18n.Text { return i18n.RecordedAll(f.Evidence, f.EvidenceText) }

// ExplainAgainst returns the reasons to doubt the finding, for printing.
func (f Finding) ExplainAgainst() []i18n.Text { return i18n.RecordedAll(f.Against, f.AgainstText) }

// Confidence is how certain a finding is.
type Confidence string

// The confidence levels.
const (
	// Certain findings are based on directly observed facts.
	Certain Confidence = "certain"
	// Likely findings are based on recent log lines that nothing contradicts.
	Likely Confidence = "likely"
	// Possible findings are based on old log lines, or are contradicted by other evidence.
	Possible Confidence = "possible"
)

// Text returns the display name of the confidence.
func (c Confidence) Text() i18n.Text {
	switch c {
	case Certain:
		return i18n.Textf("certain")
	case Likely:
		return i18n.Textf("likely")
	case Possible:
		return i18n.Textf("possible")
	}
	return i18n.Verbatim(string(c))
}

// Has reports whether any finding has one of the codes.
func Has(findings []Finding, cs ...Code) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return slices.Contains(cs, f.Code) })
}

// RootCause returns the first finding in table order that has no cause, preferring higher severity.
// An informational finding counts only if it explains a more severe one.
func RootCause(findings []Finding) (Finding, bool) {
	for _, f := range findings {
		if (f.Code == SameIDOtherHistory || f.Code == ClusterReplaced) && len(f.CausedBy) == 0 {
			return f, true // no other repair is planned before the operator has chosen a history
		}
	}
	lostData := slices.ContainsFunc(findings, func(f Finding) bool { return f.Code == DataDirLost && len(f.CausedBy) == 0 })
	for _, qualifies := range []func(Finding) bool{
		// Starting a service does not bring lost data back.
		func(f Finding) bool { return lostData && f.Severity == Critical && !IsSymptom(f.Code) },
		func(f Finding) bool { return f.Severity == Critical },
		func(f Finding) bool { return f.Severity == Warning && ExplainsCritical(findings, f) },
		func(f Finding) bool { return f.Severity == Warning },
		func(f Finding) bool { return explainsMoreSevere(f, findings) },
	} {
		for _, f := range findings {
			if len(f.CausedBy) == 0 && qualifies(f) {
				return f, true
			}
		}
	}
	return Finding{}, false
}

// IsSymptom reports whether a finding says that a program does not work, but not why.
func IsSymptom(c Code) bool {
	return slices.Contains([]Code{RuntimeDown, KubeletDown, MemberStopped, QuorumLost, APIDown, APIHangs, APINotReady, BalancerDown, ControllersDown, LeaseUnrenewed, LinkBroken, PodsCutOff}, c)
}

// ExplainsCritical reports whether f is the cause of a critical finding.
func ExplainsCritical(findings []Finding, f Finding) bool {
	return slices.ContainsFunc(findings, func(o Finding) bool { return o.Severity == Critical && slices.Contains(o.CausedBy, f.Code) })
}

// explainsMoreSevere reports whether cause explains a warning or a critical finding.
func explainsMoreSevere(cause Finding, findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Severity != Info && slices.Contains(f.CausedBy, cause.Code) })
}

// ConflictsIn returns the findings that bear on the choice of data.
func ConflictsIn(findings []Finding) selection.Conflicts {
	k := selection.Conflicts{Rewound: Has(findings, HistoryRewound), LeftBehind: Has(findings, DataLeftBehind), Diverged: Has(findings, Diverged),
		CorruptAlarm: Has(findings, CorruptAlarm), RestoredAlone: Has(findings, RestoredAlone)}
	for _, f := range findings {
		if f.Code == SameIDOtherHistory {
			k.ForkedMember = f.Subject
		}
	}
	return k
}
