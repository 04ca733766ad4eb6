package pages

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// caseListPage is the data of list.html.
type caseListPage struct {
	Local   page.Reading[[]cases.Status]
	Mirrors page.Reading[cases.Mirrors]
	// Job has not been approved yet. It may be nil.
	Job       *jobs.Job
	Rows      []caseSummary
	Truncated bool
}

func (s *casesSection) showList(r *page.Request) (page.Response, error) {
	c := r.Cluster
	p := caseListPage{
		Mirrors: s.mirrors(c, ""),
		Local:   s.local.Get(c.Key(), func(context.Context) ([]cases.Status, error) { return cases.Local(c.Workflow(), "") }),
		Job:     s.jobs.Unapproved(c.ID),
	}
	for _, status := range cases.Merge(p.Local.Value, p.Mirrors.Value.Cases) {
		p.Rows = append(p.Rows, caseSummary{status})
	}
	p.Truncated = len(p.Rows) >= cases.MaxWatched
	return page.Response{Title: i18n.Textf("Cases"), Template: "list.html", Data: p, Busy: p.Local.At.IsZero() || p.Mirrors.At.IsZero()}, nil
}

// caseSummary describes a case in a few words.
type caseSummary struct{ cases.Status }

// LossInShort says what a recovery has lost, together with its earlier attempts. It is zero if no loss is known.
func (s caseSummary) LossInShort() i18n.Text {
	if s.Err != nil || s.Rollback != "" {
		return i18n.Text{}
	}
	loss, happened := report.LossSoFar(s.Case)
	switch {
	case !happened || loss.NoneKnown():
		return i18n.Text{}
	case !loss.Revisions.OK:
		return i18n.Textf("Amount of data lost unknown")
	}
	return i18n.Textf("Lost at least %d {revision|revisions}", loss.Revisions.Value)
}

// Title says what the case is about.
func (s caseSummary) Title() i18n.Text {
	p := s.Plan
	switch {
	case s.Err != nil:
		return i18n.Textf("Unknown")
	case p == nil:
		return i18n.Textf("Diagnosis")
	case p.Undoes != "" && p.HasStep(action.KindDiscard):
		return i18n.Textf("Cleanup")
	case p.Undoes != "":
		return i18n.Textf("Rollback")
	case p.TakesOver(), p.Task == plan.TaskUndo:
		return p.Name()
	case p.Rewinds():
		return i18n.Textf("Restore to an earlier state")
	}
	for _, step := range p.Steps {
		if a, ok := step.Action.(action.MakeObjects); ok && len(a.Objects) > 0 {
			return undeleteTitle(a.Objects)
		}
		if a, ok := step.Action.(action.MakeListedObjects); ok { // the plan does not have their names
			return i18n.Textf("Undelete %d objects", a.List.Count)
		}
	}
	return p.Name()
}

// undeleteTitle names the first namespace, or else the last object, which follows its dependencies.
func undeleteTitle(all []worklist.Item) i18n.Text {
	i := slices.IndexFunc(all, func(o worklist.Item) bool { return o.Group == "" && o.Kind == "Namespace" })
	if i < 0 {
		i = len(all) - 1
	}
	if len(all) == 1 {
		return i18n.Textf("Undelete %s", all[i].String())
	}
	return i18n.Textf("Undelete %s and %d more", all[i].String(), len(all)-1)
}

// Label names the state of the case.
func (s caseSummary) Label() i18n.Text {
	if s.Running {
		return page.Running.Label()
	}
	if s.Rollback != "" && !s.RolledBack {
		return i18n.Textf("Rollback not finished")
	}
	return s.Summary().StateText()
}

// State returns the color of the case.
func (s caseSummary) State() page.State {
	switch {
	case s.Running:
		return page.Running
	case s.Err != nil || s.RolledBack || s.Superseded:
		return page.Unknown
	case s.Rollback != "":
		return page.Warning
	}
	switch report.OutcomeOf(s.Case) {
	case report.OutcomeRecovered:
		if !s.LossInShort().IsZero() {
			return page.Warning
		}
		return page.OK
	case report.OutcomeRolledBack, report.OutcomeCleanedUp:
		return page.OK
	case report.OutcomeUnfinished, report.OutcomeStopped, report.OutcomeNotProven, report.OutcomeIncomplete:
		return page.Problem
	}
	return page.Unknown
}

// Updated returns the time of the last journal entry, or else the time in the case's name.
func (s caseSummary) Updated() time.Time {
	const layout = "20060102-150405"
	created, _ := time.Parse(layout, s.Name[:min(len(s.Name), len(layout))]) // the zero time is shown as a dash
	return cmp.Or(s.LastEntry().At, created)
}

// By returns who started the newest run.
func (s caseSummary) By() (by string) {
	for _, e := range s.Journal {
		if e.Event == casefile.EventBegan {
			by = e.By
		}
	}
	return by
}
