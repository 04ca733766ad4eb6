package pages

import (
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

// overviewView is the data of overview.html.
type overviewView struct {
	monitor.Status
	Reading page.Reading[monitor.Status]
	// Outdated is true if the status is left over from an earlier visit.
	Outdated      bool
	Outline       report.DiagnosisOutline
	State         page.State
	Diagram       diagram
	Cause         *finding
	Others, Notes []finding
	// Next is the next command. Plannable is true if the console can make the same plan.
	Next      string
	Plannable bool
	// Manual has the command for a person, if the next step is one.
	Manual diagnose.Step
	// Vault is set only for a healthy cluster. In an outage, the diagnosis lists the sources.
	Vault *vaultView
	// Job has a plan that is not approved yet. It may be nil.
	Job *jobs.Job
}

type finding struct {
	report.FindingGroup
	ID       string
	State    page.State // empty for an informational finding
	Symptoms []finding
}

func newOverviewView(r *page.Request, reading page.Reading[monitor.Status]) overviewView {
	v := overviewView{Status: reading.Value, Reading: reading}
	if !reading.Ready() || v.Facts.At.IsZero() {
		return v
	}
	d := v.Diagnosis
	v.Outdated = reading.Loading && r.Now.Sub(reading.At) > time.Minute
	v.Outline = report.OutlineDiagnosis(d, v.Facts, report.Options{Lang: r.Lang})
	v.Diagram = newDiagram(v.Observation, v.Outline.Members)
	switch v.State = stateOfMark(v.Outline.Mark); {
	case v.State != page.OK:
	case len(d.Alarms()) > 0 || d.Scenario != diagnose.Healthy:
		v.State = page.Warning
	case len(d.Unknown) > 0 || v.Outdated:
		v.State = page.Unknown
	}
	if c := v.Outline.Cause; c != nil {
		v.Cause = &findings("finding", *c)[0]
	}
	v.Others, v.Notes = findings("finding", v.Outline.Others...), findings("finding", v.Outline.Notes...)
	next := d.Step.Salvor
	v.Plannable = next.Is(diagnose.VerbRecover) || next.Is(diagnose.VerbPlan) && d.Level.Data == diagnose.D2
	next.Sudo = false
	switch v.Next = r.Cluster.WithFlags(next.String()); {
	case v.Plannable:
		v.Next = r.Cluster.KeyCommand(next.Words()...)
	case d.Step.Salvor.Sudo:
		v.Next = "sudo " + v.Next
	}
	renews := d.Scenario == diagnose.CertsExpired && next.Is(diagnose.VerbRenew)
	v.Plannable = v.Plannable || renews || d.Continues() // recover continues with the renewal, or with the case
	v.Manual = d.Step
	return v
}

func findings(parentID string, groups ...report.FindingGroup) (out []finding) {
	for _, g := range groups {
		id := parentID + "_" + string(g.Code)
		out = append(out, finding{g, id, stateOfMark(g.Mark), findings(id, g.Symptoms...)})
	}
	return out
}

func stateOfMark(m report.Mark) page.State {
	return map[report.Mark]page.State{report.MarkGood: page.OK, report.MarkWarn: page.Warning, report.MarkBad: page.Problem, report.MarkOpen: page.Unknown}[m]
}

// LossState returns the color of the loss.
func (v overviewView) LossState() page.State { return stateOfMark(v.Outline.LossMark) }
