package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// rule is one class of failure, with all that Salvor knows of it: what shows it, what
// explains it, and what it says to people.
type rule struct {
	code     Code
	severity Severity
	// needs are the facts without which nothing can be said.
	needs []Need
	// causes are the codes that explain this one. They stand earlier in the table.
	causes []Code
	// find gives a sighting for each subject that shows the failure; hazard does so for
	// data that might be put back.
	find   func(view) []sighting
	hazard finder
	// gives names the values of a sighting, in their order. It never changes: stored
	// diagnoses have the values by number.
	gives []string
	// more gives what else is told as evidence of a sighting: it decides nothing.
	more func(view, sighting) []string
	// rate says how sure a sighting is and what speaks against it; without it
	// every sighting is certain.
	rate func(view, sighting) (Confidence, []string)
	// passing is true for what may come and go from minute to minute: it is no
	// part of a plan's basis.
	passing bool
	// title names the failure, finding tells of one: in both {subject} and what gives
	// names are replaced. repair is what to do, wrong what makes it worse.
	title, finding, repair, wrong text
	// messages are what people see and search for, versions where it applies,
	// references where it is described.
	messages   []string
	versions   string
	references []string
}

// sighting is one subject of a finding with what proves it.
type sighting struct {
	subject  string
	args     []any
	evidence []string
}

// rules is the table of all classes, causes first.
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
		backupRules(), backupWorthRules(), hazardRules(),
	)
}

// sight gives what shows the failure: of a hazard, in the data that is about to be put
// back.
func (r rule) sight(v view) []sighting {
	if r.hazard != nil {
		return r.hazard(v, v.toRestore())
	}
	return r.find(v)
}

// tell is a sighting in words.
func (r rule) tell(s sighting) i18n.Text {
	return i18n.New("finding."+string(r.code), append([]any{s.subject}, s.args...)...)
}

// findings runs the table. A finding whose cause was found on the same host,
// or for the cluster as a whole, names it.
func (v view) findings() []Finding {
	out := []Finding{}
	for _, r := range v.table {
		for _, s := range r.sight(v) {
			if r.more != nil {
				s.evidence = append(slices.Clip(s.evidence), r.more(v, s)...)
			}
			f := Finding{Code: r.code, Severity: r.severity, Subject: s.subject, Evidence: s.evidence, Confidence: Certain, Text: r.tell(s)}
			if r.rate != nil {
				f.Confidence, f.Against = r.rate(v, s)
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

// meek are the classes that explain nothing for certain as long as they are only
// possible: what they would silence may have quite another cause.
func meek(c Code) bool { return c == OutOfMemory || c == AddressOnTwoHosts }

func (v view) causedBy(found []Finding, f Finding, cause Code) bool {
	host := v.hostOf(f.Subject)
	for _, o := range found {
		if o.Code != cause || meek(cause) && o.Confidence == Possible && f.Confidence == Certain {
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

// hostOf is the machine that a finding's subject is on; empty for the cluster
// as a whole.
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

// root is the finding that explains most: the first in the table's order that
// nothing else causes, the more severe before the less. What is only information
// counts if it explains something graver.
func root(fs []Finding) (Finding, bool) {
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
		if f.Severity == Info && len(f.CausedBy) == 0 && explainsGraver(f, fs) {
			return f, true
		}
	}
	return Finding{}, false
}

// explainsGraver tells whether something that is more than information falls
// silent under a finding.
func explainsGraver(cause Finding, fs []Finding) bool {
	for _, f := range fs {
		if f.Severity != Info && slices.Contains(f.CausedBy, cause.Code) {
			return true
		}
	}
	return false
}
