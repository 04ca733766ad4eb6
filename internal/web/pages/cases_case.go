package pages

import (
	"bytes"
	"errors"
	"io/fs"
	"mime"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// casePage is the data of case.html.
type casePage struct {
	caseDetails
	Mirrors page.Reading[cases.Mirrors]
	// JobErr is the error of the newest run, if this console started it.
	JobErr error
	// Further is the job that has run this case, if it waits for the approval of a further plan.
	Further *jobs.Job
}

func (s *casesSection) showCase(r *page.Request) (page.Response, error) {
	var p casePage
	name := r.PathValue("case")
	var job jobs.State // read before the case, which is final once the job has ended
	if j := s.jobs.Find(r.Cluster.ID, func(j *jobs.Job) bool { return slices.Contains(j.State().Ran, name) }); j != nil {
		if job = j.State(); job.Waiting() {
			p.Further = j
		} else if job.Proposal.Plan.Case != name {
			job = jobs.State{} // it has gone on to another case
		}
	}
	local, err := cases.Local(r.Cluster.Workflow(), name)
	if err != nil {
		return page.Response{}, err
	}
	if own, _ := caseNamed(local, name); !own.Running { // another machine may have run, resumed or undone it
		p.Mirrors = s.mirrors(r.Cluster, name)
	}
	status, err := caseNamed(cases.Merge(local, p.Mirrors.Value.Cases), name)
	if errors.Is(err, fs.ErrNotExist) && !p.Mirrors.Ready() {
		return page.Response{Title: i18n.Textf("Cases"), Template: "pending", Data: p.Mirrors, Busy: true}, nil
	}
	if err != nil {
		return page.Response{}, errors.Join(append([]error{err}, p.Mirrors.Value.Unreachable...)...)
	}
	status.Running = status.Running || job.Approved && job.Alive()
	p.caseDetails = detailsOf(r, status)
	if job.Failed && !p.Superseded && p.State() != page.OK && p.Report.Outcome != report.OutcomeRecovered && job.Ended.After(status.LastEntry().At) {
		p.JobErr = job.Err
	}
	return page.Response{Title: p.Title(), Template: "case.html", Data: p, Busy: status.Running}, nil
}

// State returns the color of the case. Unlike the list, the page knows what the whole incident has lost.
func (p casePage) State() page.State {
	if state := p.caseSummary.State(); state != page.OK || p.Report.Incident == nil || p.Lost() == nil {
		return state
	}
	return page.Warning
}

// Over reports whether the case has run, and is not running now.
func (p casePage) Over() bool { return !p.Running && casefile.Begun(p.Journal) }

// Headline says where the case stands.
func (p casePage) Headline() i18n.Text {
	switch {
	case p.Running && casefile.Ended(p.Journal):
		return i18n.Textf("Verifying the result")
	case p.Running:
		for i, phase := range p.Timeline.Phases {
			if phase.State == report.StateRunning || phase.State == report.StatePending {
				return i18n.Textf("Phase %d of %d: %s", i+1, len(p.Timeline.Phases), phase.Title)
			}
		}
		return page.Running.Label()
	case p.RolledBack:
		return i18n.Textf("This case was rolled back.")
	case p.Rollback != "":
		return i18n.Textf("A rollback of this case has begun, but has not finished.")
	case p.Superseded:
		return i18n.Textf("A later case has superseded this one.")
	case p.Mirror != "" && p.Report.Outcome == report.OutcomeUnverified:
		return i18n.Textf("All steps are done. The verdict is on the machine that ran them.")
	}
	return i18n.Verbatim(p.Report.Headline)
}

// Lost returns what the incident has lost so far, or nil if that is nothing.
func (p casePage) Lost() *note {
	continued := p.Report.Incident != nil && slices.Contains(p.Report.Incident.Cases, p.Report.SupersededBy)
	if hasHappened := p.Over() || continued; !hasHappened || p.Plan == nil || p.Rollback != "" || p.Report.Loss == nil || p.Report.Loss.NoneKnown() {
		return nil
	}
	return p.Loss()
}

// OtherCases names the other cases of the incident, and the one that has superseded this case.
func (p casePage) OtherCases() (names []string) {
	if p.Report.Incident != nil {
		names = slices.Clone(p.Report.Incident.Cases)
	}
	if later := p.Report.SupersededBy; later != "" && !slices.Contains(names, later) {
		names = append(names, later)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == p.Name })
}

// Approval translates the note of an approval.
func (casePage) Approval(note string) i18n.Text { return report.ApprovalText(note) }

// Next returns what to do next. It offers only Salvor's commands, because others may have to run on a node.
func (p casePage) Next() (all []report.FollowUp) {
	for _, step := range p.followUps() {
		step.Commands = slices.DeleteFunc(slices.Clone(step.Commands), func(c string) bool { return !strings.HasPrefix(c, "salvor ") })
		all = append(all, step)
	}
	return all
}

func (p casePage) followUps() []report.FollowUp {
	stopped := p.Report.Outcome == report.OutcomeUnfinished || p.Report.Outcome == report.OutcomeStopped
	switch {
	case p.Running || p.Rollback != "" || p.Superseded:
		return nil
	case p.Mirror != "" && !stopped:
		return nil
	case p.Mirror != "" && p.Plan.Task.Advice(p.Name).IsZero(): // a mirror cannot be rolled back from here
		return []report.FollowUp{report.Options{Lang: p.Report.Lang}.RunCommand("salvor case resume " + p.Name)}
	}
	return p.Report.FollowUps
}

func downloadReport(r *page.Request) (page.Response, error) {
	c, err := localCase(r, r.PathValue("case"))
	if err != nil {
		return page.Response{}, err
	}
	related := report.Related(c.Dir)
	for _, one := range append(related, c.Case) { // the pages redact the errors of steps too
		for i := range one.Journal {
			e := &one.Journal[i]
			e.Error, e.ErrorText = redacted(e.Error, e.ErrorText)
			e.Note, e.NoteText = redacted(e.Note, e.NoteText)
		}
	}
	var html bytes.Buffer
	err = report.Report(c.Case, report.Options{Lang: r.Lang}, related...).HTML(&html)
	return page.Response{Serve: func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": c.Name + ".html"}))
		_, _ = html.WriteTo(w) // the browser may have gone
	}}, err
}

// redacted removes credentials from a recorded message. If it has any, it can no longer be translated.
func redacted(english string, text i18n.Text) (string, i18n.Text) {
	if safe := string(redact.Secrets([]byte(english))); safe != english {
		return safe, i18n.Text{}
	}
	return english, text
}
