package metrics

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// Diagnosis renders the scenario, findings and member states of a diagnosis.
func Diagnosis(d diagnose.Diagnosis) string {
	var b strings.Builder
	head(&b, "salvor_diagnosis_timestamp_seconds", "When the cluster was observed.")
	fmt.Fprintf(&b, "salvor_diagnosis_timestamp_seconds %d\n", d.At.Unix())
	head(&b, "salvor_scenario", "The incident as a whole, with its level; always 1.")
	fmt.Fprintf(&b, "salvor_scenario{scenario=%s,availability=%s,data=%s} 1\n", label(string(d.Scenario)), label(string(d.Level.Availability)), label(string(d.Level.Data)))
	head(&b, "salvor_finding", "One finding; caused is 1 when another finding explains it.")
	for _, f := range d.Findings {
		caused := 0
		if len(f.CausedBy) > 0 {
			caused = 1
		}
		fmt.Fprintf(&b, "salvor_finding{code=%s,severity=%s,subject=%s,confidence=%s,caused=\"%d\"} 1\n",
			label(string(f.Code)), label(string(f.Severity)), label(f.Subject), label(string(f.Confidence)), caused)
	}
	head(&b, "salvor_findings", "Number of findings by severity.")
	for _, s := range []rules.Severity{rules.Critical, rules.Warning, rules.Info} {
		n := 0
		for _, f := range d.Findings {
			if f.Severity == s {
				n++
			}
		}
		fmt.Fprintf(&b, "salvor_findings{severity=%s} %d\n", label(string(s)), n)
	}
	head(&b, "salvor_member_state", "State of each configured member; always 1.")
	for _, m := range d.Members {
		fmt.Fprintf(&b, "salvor_member_state{member=%s,host=%s,state=%s} 1\n", label(m.Name), label(m.Host), label(string(m.State)))
	}
	head(&b, "salvor_unknown", "Number of facts that affect the diagnosis and could not be observed.")
	fmt.Fprintf(&b, "salvor_unknown %d\n", len(d.Unknown))
	head(&b, "salvor_unjudged", "Number of requested facts that could not be read.")
	fmt.Fprintf(&b, "salvor_unjudged %d\n", d.Unread())
	return b.String()
}

// Alarms renders the metrics that the alert rules use.
func Alarms(name string, d diagnose.Diagnosis) string {
	var b strings.Builder
	head(&b, "salvor_cluster", "The monitored cluster, by the name used in its backups.")
	fmt.Fprintf(&b, "salvor_cluster{cluster=%s} 1\n", label(name))
	head(&b, "salvor_alarm", "A finding that is not explained by another one of at least the same severity.")
	for _, f := range d.Alarms() {
		fmt.Fprintf(&b, "salvor_alarm{code=%s,severity=%s,subject=%s} 1\n", label(string(f.Code)), label(string(f.Severity)), label(f.Subject))
	}
	return b.String()
}
