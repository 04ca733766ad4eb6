// Package rules detects failures. Each rule is one literal with its detector and its texts, in the
// file for its subject. Run applies all of them. No rule chooses the data to recover.
package rules

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// rule defines one kind of failure: how to detect it, what can cause it, and how to describe it.
type rule struct {
	code     Code
	severity Severity
	// link is the link that the failure breaks. It defaults to that of the rule's group in the table.
	link cluster.LinkName
	// needs lists the facts that the rule requires.
	needs []Need
	// causes lists the codes that can explain this failure. They come earlier in the table.
	causes []Code
	// find returns an occurrence for each affected subject. A rule about data that may be restored
	// sets hazard instead.
	find   func(view.Cluster) []occurrence
	hazard hazardFinder
	// params names an occurrence's args, in order. The order must never change, because stored
	// diagnoses refer to the values by position.
	params []string
	// extraEvidence returns additional evidence for an occurrence. It does not affect detection.
	extraEvidence func(view.Cluster, occurrence) []i18n.Text
	// rate returns the confidence of an occurrence and the reasons to doubt it. If rate is nil,
	// every occurrence is certain.
	rate func(view.Cluster, occurrence) (Confidence, []i18n.Text)
	// transient is true for a failure that can come and go from minute to minute. A plan does not
	// depend on it.
	transient bool
	// embedded is true for a failure that only servers with embedded members can have.
	embedded bool
	// title names the failure, and finding describes one occurrence. It can use {subject} and the
	// names in params. repair says what to do, and wrong says what would make things worse.
	title, finding, repair, wrong string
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
	// link is set by a detector of failures that can break several links.
	link cluster.LinkName
	// logs are the log messages among the evidence.
	logs []logMatch
	// confidence is set by a detector whose evidence settles it. The rule's rate is then not used.
	confidence Confidence
}

func occurrenceOf(subject string, args []any, evidence ...i18n.Text) occurrence {
	return occurrence{subject: subject, args: args, evidence: evidence}
}

// rated returns the occurrence with its confidence set.
func (s occurrence) rated(c Confidence) occurrence {
	s.confidence = c
	return s
}

// table returns the rule table, which callers must not change. Causes come before their effects.
func table() []rule {
	built.Do(func() { built.rules = buildTable() })
	return built.rules
}

var built struct { // a diagnosis reads the table several times, and building it is a tenth of the work
	sync.Once
	rules []rule
}

func buildTable() []rule {
	return slices.Concat(
		of(cluster.LinkHost, hostRules(), clockRules(), diskRules(), loadRules(), addressRules(), networkRules(), resetRules()),
		of(cluster.LinkEtcd, etcdCertificateRules()),
		of(cluster.LinkAPIServer, kubernetesCertificateRules(), renewalRules()),
		of(cluster.LinkEtcd, serverFileRules()),
		of(cluster.LinkAPIServer, caRules(), keyRules()),
		of(cluster.LinkKubelet, serviceRules(), manifestRules(), staticPodRules(), imageRules()),
		of(cluster.LinkEtcd, nextStartRules(), serverDataRules(),
			deletedFileRules(), dataDirRules(), walRules(), dbRules(), revertedRules(), unfitRules(),
			replacedRules(), clusterIdentityRules(), historyRules(), membershipRules(), memberListRules(),
			quotaRules(), consistencyRules(), etcdRequestRules(), versionRules(),
			startIdentityRules(), startSetupRules(), serverJoinRules(), failedStartRules(), slowDiskRules(), memberRules(), quorumRules()),
		of(cluster.LinkAPIServer, managedRules(), apiServerRules(), apiRequestRules()),
		of(cluster.LinkEndpoint, webhookRules()),
		of(cluster.LinkControllers, clientRules()),
		of(cluster.LinkAPIServer, apiHealthRules()),
		of(cluster.LinkEndpoint, balancerRules()),
		of(cluster.LinkEtcd, latencyRules()),
		of(cluster.LinkControllers, leaseRules()),
		of(cluster.LinkKubelet, nodeRules(), linkRules()),
		of(cluster.LinkControllers, objectRules(), deletedRules()),
		of(cluster.LinkAPIServer, upgradeRules()),
		of(cluster.LinkEtcd, caseRules(), backupRules(), backupGapRules(), hazardRules()),
	)
}

// of assigns a link to the rules that name none.
func of(link cluster.LinkName, groups ...[]rule) []rule {
	all := slices.Concat(groups...)
	for i := range all {
		all[i].link = cmp.Or(all[i].link, link)
	}
	return all
}

// detect returns the rule's occurrences. A hazard rule inspects the data that would be restored.
func (r rule) detect(v view.Cluster, restore *restoreData) []occurrence {
	switch {
	case r.hazard == nil:
		return r.find(v)
	case restore == nil:
		return nil
	}
	return r.hazard(v, *restore)
}

// describe returns the finding's message for an occurrence.
func (r rule) describe(s occurrence) i18n.Text {
	return r.message(partFinding, r.finding).With(append([]any{s.subject}, s.args...)...)
}

// Run runs all rules. A finding is linked to a cause that was found on the same host or for
// the whole cluster.
func Run(v view.Cluster) []Finding {
	out, restore := []Finding{}, dataToRestore(v)
	for _, r := range rulesFor(v) {
		for _, s := range r.detect(v, restore) {
			if isExplained(v, out, r.code, s) {
				continue
			}
			if r.extraEvidence != nil {
				s.evidence = append(slices.Clip(s.evidence), r.extraEvidence(v, s)...)
			}
			f := Finding{Code: r.code, Severity: r.severity, Link: cmp.Or(s.link, r.link), Subject: s.subject, Evidence: i18n.Strings(s.evidence), EvidenceText: s.evidence, Confidence: cmp.Or(s.confidence, Certain), Text: r.describe(s)}
			if r.rate != nil && s.confidence == "" {
				f.Confidence, f.AgainstText = r.rate(v, s)
				f.Against = i18n.Strings(f.AgainstText)
			}
			for _, c := range r.causes {
				if isCausedBy(v, out, f, c) {
					f.CausedBy = append(f.CausedBy, c)
				}
			}
			out = append(out, f)
		}
	}
	out = withBrokenLinksAsCauses(v, out)
	if v.Facts.Config.Embedded() {
		return foldIntoServers(v, out)
	}
	return out
}

// isWeakCause reports whether a failure that is only possible is too weak to explain a certain
// finding. That finding may have a different cause and must stay visible.
func isWeakCause(c Code) bool { return c == OutOfMemory || c == AddressOnTwoHosts }

// isCausedBy reports whether found has a finding with the code cause that explains f: one on the same
// host, or where either finding is about the whole cluster.
func isCausedBy(v view.Cluster, found []Finding, f Finding, cause Code) bool {
	host := HostOf(v, f.Subject)
	for _, o := range found {
		if o.Code != cause || isWeakCause(cause) && o.Confidence == Possible && f.Confidence == Certain {
			continue
		}
		if cause == TooManyOpenFiles && !etcdOutOfFiles(v, o.Subject) {
			continue
		}
		if cause == DiskSlow && f.Severity == Critical && !diskStalls(v, v.Member(o.Subject)) {
			continue
		}
		if h := HostOf(v, o.Subject); h == "" || host == "" || h == host {
			return true
		}
	}
	return false
}

// HostOf returns the host of a finding's subject, or "" if the subject is the whole cluster.
func HostOf(v view.Cluster, subject string) string {
	if m, ok := v.Facts.Config.Member(subject); ok {
		return m.Host
	}
	beforePath, _, _ := strings.Cut(subject, ":") // the subject of a file is HOST:PATH
	for _, name := range []string{subject, beforePath} {
		if _, ok := v.Facts.Config.Host(name); ok {
			return name
		}
	}
	return ""
}

// TransientCodes returns the codes of the findings that a plan does not depend on.
func TransientCodes() map[Code]bool {
	out := map[Code]bool{}
	for _, r := range table() {
		out[r.code] = r.transient
	}
	return out
}

// verbatim converts lines that need no translation, such as names and paths, to messages.
func verbatim(lines []string) []i18n.Text {
	if lines == nil {
		return nil
	}
	out := make([]i18n.Text, len(lines))
	for i, line := range lines {
		out[i] = i18n.Verbatim(line)
	}
	return out
}

// containsText reports whether texts has a message that reads the same as t.
func containsText(texts []i18n.Text, t i18n.Text) bool {
	return slices.Contains(i18n.Strings(texts), t.String())
}

// compareTexts orders messages by their English text.
func compareTexts(a, b i18n.Text) int { return strings.Compare(a.String(), b.String()) }

// firstFewOr lists the first few items, or returns none if there are none.
func firstFewOr(list []string, none i18n.Text) i18n.Text {
	return view.FirstText(i18n.Verbatim(view.FirstFew(list)), none)
}
