package cases

import (
	"bytes"
	"errors"
	"io/fs"
	"mime"
	"net/http"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// casePage is the data of case.html.
type casePage struct {
	details
	Mirrors page.Reading[cases.Mirrors]
	// JobErr is the error of the newest run, if this console started it.
	JobErr error
}

func (s *section) showCase(r *page.Request) (page.Response, error) {
	var p casePage
	name := r.PathValue("case")
	job := s.approvedJob(r, name) // read before the case, which is final once the job has ended
	local, err := cases.Local(r.Cluster.Workflow(), name)
	if err != nil {
		return page.Response{}, err
	}
	if own, _ := named(local, name); !own.Running { // another machine may have run, resumed or undone it
		p.Mirrors = s.mirrors(r.Cluster, name)
	}
	status, err := named(cases.Merge(local, p.Mirrors.Value.Cases), name)
	if errors.Is(err, fs.ErrNotExist) && !p.Mirrors.Ready() {
		return page.Response{Title: i18n.Textf("Cases"), Template: "pending", Data: p.Mirrors, Busy: true}, nil
	}
	if err != nil {
		return page.Response{}, errors.Join(append([]error{err}, p.Mirrors.Value.Unreachable...)...)
	}
	status.Running = status.Running || job.Approved && job.Alive()
	p.details = detailsOf(r, status)
	if p.State() == page.Problem && job.Ended.After(status.LastEntry().At) {
		p.JobErr = job.Err
	}
	return page.Response{Title: p.Title(), Template: "case.html", Data: p, Busy: status.Running}, nil
}

// approvedJob returns the state of the job that ran a case, or the zero State.
func (s *section) approvedJob(r *page.Request, name string) jobs.State {
	ranIt := func(j *jobs.Job) bool { return j.State().Approved && j.State().Proposal.Plan.Case == name }
	if j := s.jobs.Find(r.Cluster.ID, ranIt); j != nil {
		return j.State()
	}
	return jobs.State{}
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
	case p.RolledBackBy != "":
		return i18n.Textf("This case was rolled back.")
	case p.Mirror != "" && p.Report.Outcome == report.OutcomeUnverified:
		return i18n.Textf("All steps are done. The verdict is on the machine that ran them.")
	}
	return i18n.Verbatim(p.Report.Headline)
}

// advice is a next step, with the commands that it names.
type advice struct {
	Text     string
	Commands []string
}

// Next returns what to do next.
func (p casePage) Next() (all []advice) {
	for _, text := range p.nextSteps() {
		a := advice{Text: strings.ReplaceAll(text, " "+p.Name+"`", "`")} // the commands below it have the name
		for i, code := range strings.Split(text, "`") {
			if i%2 == 1 && strings.HasPrefix(code, "salvor ") {
				a.Commands = append(a.Commands, code)
			}
		}
		all = append(all, a)
	}
	return all
}

func (p casePage) nextSteps() (texts []string) {
	stopped := p.Report.Outcome == report.OutcomeUnfinished || p.Report.Outcome == report.OutcomeStopped
	switch {
	case p.Running || p.RolledBackBy != "":
		return nil
	case stopped && !p.Plan.Task.Advice(p.Name).IsZero():
		return []string{p.Plan.Task.Advice(p.Name).In(p.Report.Lang)}
	case stopped && (p.Mirror != "" || p.Plan.Undoes != ""): // neither can be rolled back from here
		return []string{i18n.New("next.command", "salvor resume "+p.Name).In(p.Report.Lang)}
	case p.Mirror != "":
		return nil
	}
	for _, b := range p.blocks("next") {
		texts = append(texts, b.Items...)
	}
	return texts
}

func downloadReport(r *page.Request) (page.Response, error) {
	c, err := localCase(r, r.PathValue("case"))
	if err != nil {
		return page.Response{}, err
	}
	var html bytes.Buffer
	err = report.Report(c.Case, report.Options{Lang: r.Lang}).HTML(&html)
	return page.Response{Serve: func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": c.Name + ".html"}))
		_, _ = html.WriteTo(w) // the browser may have gone
	}}, err
}
