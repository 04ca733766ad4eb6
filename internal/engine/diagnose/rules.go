package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// rule defines one kind of failure: how to detect it, what can cause it, and how to describe it.
type rule struct {
	code     Code
	severity Severity
	// needs lists the facts that the rule requires.
	needs []Need
	// causes lists the codes that can explain this failure. They come earlier in the table.
	causes []Code
	// find returns an occurrence for each affected subject. A rule about data that may be restored
	// sets hazard instead.
	find   func(view) []occurrence
	hazard hazardFinder
	// params names an occurrence's args, in order. The order must never change, because stored
	// diagnoses refer to the values by position.
	params []string
	// extraEvidence returns additional evidence for an occurrence. It does not affect detection.
	extraEvidence func(view, occurrence) []i18n.Text
	// rate returns the confidence of an occurrence and the reasons to doubt it. If rate is nil,
	// every occurrence is certain.
	rate func(view, occurrence) (Confidence, []i18n.Text)
	// transient is true for a failure that can come and go from minute to minute. A plan does not
	// depend on it.
	transient bool
	// title names the failure, and finding describes one occurrence. Both can use {subject} and the
	// names in params. repair says what to do, and wrong says what would make things worse.
	title, finding, repair, wrong text
	// messages quotes the errors that operators see and search for. versions lists the affected
	// versions, and references lists upstream issues and documentation.
	messages   []string
	versions   string
	references []string
}

// occurrence is one subject that a rule found to be affected, with the evidence.
type occurrence struct {
	subject  string
	args     []any
	evidence []i18n.Text
}

// rules returns the rule table. Causes come before their effects.
func rules() []rule {
	return slices.Concat(
		hostRules(), clockRules(), diskRules(), loadRules(), addressRules(), resetRules(),
		etcdCertificateRules(), kubernetesCertificateRules(), renewalRules(), caRules(), keyRules(),
		serviceRules(), manifestRules(), staticPodRules(), imageRules(), nextStartRules(),
		dataDirRules(), walRules(), dbRules(), revertedRules(), unfitRules(),
		replacedRules(), clusterIdentityRules(), historyRules(), membershipRules(), memberListRules(),
		quotaRules(), consistencyRules(), etcdRequestRules(), versionRules(),
		startIdentityRules(), startSetupRules(), memberRules(), quorumRules(),
		apiServerRules(), apiRequestRules(), webhookRules(), clientRules(), apiHealthRules(), balancerRules(),
		latencyRules(), leaseRules(), nodeRules(), objectRules(), deletedRules(),
		backupRules(), backupGapRules(), hazardRules(),
	)
}

// detect returns the rule's occurrences. A hazard rule inspects the data that would be restored.
func (r rule) detect(v view, restore []restoreData) []occurrence {
	if r.hazard != nil {
		return r.hazard(v, restore)
	}
	return r.find(v)
}

// describe returns the finding's message for an occurrence.
func (r rule) describe(s occurrence) i18n.Text {
	return i18n.New("finding."+string(r.code), append([]any{s.subject}, s.args...)...)
}

// findings runs all rules. A finding is linked to a cause that was found on the same host or for
// the whole cluster.
func (v view) findings() []Finding {
	out, restore := []Finding{}, v.toRestore()
	for _, r := range rules() {
		for _, s := range r.detect(v, restore) {
			if r.extraEvidence != nil {
				s.evidence = append(slices.Clip(s.evidence), r.extraEvidence(v, s)...)
			}
			f := Finding{Code: r.code, Severity: r.severity, Subject: s.subject, Evidence: i18n.Strings(s.evidence), EvidenceText: s.evidence, Confidence: Certain, Text: r.describe(s)}
			if r.rate != nil {
				f.Confidence, f.AgainstText = r.rate(v, s)
				f.Against = i18n.Strings(f.AgainstText)
			}
			for _, c := range r.causes {
				if v.causedBy(out, f, c) {
					f.CausedBy = append(f.CausedBy, c)
				}
			}
			out = append(out, f)
		}
	}
	return out
}

// weakCause reports whether a failure that is only possible is too weak to explain a certain
// finding. That finding may have a different cause and must stay visible.
func weakCause(c Code) bool { return c == OutOfMemory || c == AddressOnTwoHosts }

func (v view) causedBy(found []Finding, f Finding, cause Code) bool {
	host := v.hostOf(f.Subject)
	for _, o := range found {
		if o.Code != cause || weakCause(cause) && o.Confidence == Possible && f.Confidence == Certain {
			continue
		}
		if cause == TooManyOpenFiles && !v.etcdOutOfFiles(o.Subject) {
			continue
		}
		if h := v.hostOf(o.Subject); h == "" || host == "" || h == host {
			return true
		}
	}
	return false
}

// hostOf returns the host of a finding's subject, or "" if the subject is the whole cluster.
func (v view) hostOf(subject string) string {
	for _, m := range v.members {
		if m.cfg.Name == subject {
			return m.cfg.Host
		}
	}
	for _, h := range v.facts.Config.Hosts {
		if h.Name == subject {
			return h.Name
		}
	}
	if host, _, ok := strings.Cut(subject, ":"); ok {
		for _, h := range v.facts.Config.Hosts {
			if h.Name == host {
				return h.Name
			}
		}
	}
	return ""
}

func has(fs []Finding, cs ...Code) bool {
	for _, f := range fs {
		for _, c := range cs {
			if f.Code == c {
				return true
			}
		}
	}
	return false
}

func names(ms []memberView) string {
	var out []string
	for _, m := range ms {
		out = append(out, m.cfg.Name)
	}
	return strings.Join(out, ", ")
}

// rootCause returns the first finding in table order that has no cause, preferring higher severity.
// An informational finding counts only if it explains a more severe one.
func rootCause(fs []Finding) (Finding, bool) {
	for _, f := range fs {
		if (f.Code == SameIDOtherHistory || f.Code == ClusterReplaced) && len(f.CausedBy) == 0 {
			return f, true // no other repair is planned before the operator has chosen a history
		}
	}
	for _, s := range []Severity{Critical, Warning} {
		for _, f := range fs {
			if f.Severity == s && len(f.CausedBy) == 0 {
				return f, true
			}
		}
	}
	for _, f := range fs {
		if f.Severity == Info && len(f.CausedBy) == 0 && explainsMoreSevere(f, fs) {
			return f, true
		}
	}
	return Finding{}, false
}

// explainsMoreSevere reports whether cause explains a warning or a critical finding.
func explainsMoreSevere(cause Finding, fs []Finding) bool {
	for _, f := range fs {
		if f.Severity != Info && slices.Contains(f.CausedBy, cause.Code) {
			return true
		}
	}
	return false
}
