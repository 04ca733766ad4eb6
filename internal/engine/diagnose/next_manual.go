package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// observeStep returns the step that reads what could not be read.
func (d Diagnosis) observeStep() Step {
	otherwise := i18n.Textf("Find out why some facts could not be read. The full diagnosis gives the reason for each.")
	return supplyStep(d.adviceFor(otherwise, ActReachHosts, ActReadRest, ActFollowLinks), "--verbose")
}

// adviceFor returns the first advice to take one of the actions.
func (d Diagnosis) adviceFor(otherwise i18n.Text, actions ...string) i18n.Text {
	if i := slices.IndexFunc(d.Allowed, func(a Advice) bool { return slices.Contains(actions, a.Action) }); i >= 0 {
		return d.Allowed[i].Text
	}
	return otherwise
}

// findingStep returns what a person has to do about the first finding with a code.
func findingStep(v view.Cluster, d Diagnosis, code rules.Code) Step {
	f, found := d.finding(code)
	if !found || rules.NeedsInput(code) {
		how := code.Repair()
		if v.Facts.Config.Embedded() {
			how = rules.ServerVariant(how)
		}
		return Step{Kind: StepSupply, Supply: how, Salvor: explain(code), Then: Command{Verb: VerbDiagnose}}
	}
	return d.manualStep(v, code, rules.HostsOfStep(v, d.Findings, f), rules.ManualStep(v, f).Command)
}

func (d Diagnosis) manualStep(v view.Cluster, code rules.Code, hosts []string, shell string) Step {
	then := Command{Verb: VerbRecover}
	if d.Scenario == Healthy || v.Facts.Config.Managed != nil {
		then.Verb = VerbDiagnose
	}
	return Step{Kind: StepManual, Hosts: hosts, Shell: shell, Salvor: explain(code), Then: then}
}

// finding returns the root cause if it has a code, or else the first finding that does.
func (d Diagnosis) finding(code rules.Code) (rules.Finding, bool) {
	if f, ok := rules.RootCause(d.Findings); ok && f.Code == code {
		return f, true
	}
	if i := slices.IndexFunc(d.Findings, func(f rules.Finding) bool { return f.Code == code }); i >= 0 {
		return d.Findings[i], true
	}
	return rules.Finding{}, false
}
