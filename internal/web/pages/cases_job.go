package pages

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// jobPage is the data of job.html.
type jobPage struct {
	jobs.State
	Job       *jobs.Job
	Command   string
	IdleLimit time.Duration
	// Details is set while the job is waiting.
	Details caseDetails
}

// Output returns what the command has printed. A plan that waits is not redacted, because that would
// hide the names of its Secrets. At any other time, the output can have errors that quote credentials.
func (p jobPage) Output() string {
	text, state := p.Job.Output(), p.Job.State()
	if state.Waiting() {
		return text
	}
	// An undo that stops before its plan has printed the same preview, with its conflicts, and then an error.
	preview, _, hasError := strings.Cut(text, "\nsalvor: ")
	if isStoppedUndo := p.Job.Args[0] == "undo" && hasError && !state.Approved; !isStoppedUndo {
		preview = ""
	}
	return preview + string(redact.Secrets([]byte(text[len(preview):])))
}

func (s *casesSection) startJob(r *page.Request) (page.Response, error) {
	args, err := requestedCommand(r)
	if err != nil {
		return page.Response{}, err
	}
	waiting := s.jobs.Unapproved(r.Cluster.ID)
	if waiting != nil && waiting.State().Waiting() && waiting.State().Proposal.Plan.Case == r.PostForm.Get("case") {
		return redirectTo(r, waiting), nil
	}
	return s.start(r, args)
}

func (s *casesSection) start(r *page.Request, args []string) (page.Response, error) {
	j, err := s.jobs.Start(r.Cluster.ID, args, slices.Concat(r.Cluster.Flags, []string{"--lang=" + string(r.Lang)}))
	if err != nil {
		return page.Response{}, err
	}
	if !slices.Equal(j.Args, args) {
		return page.Response{Title: i18n.Textf("Cases"), Template: "busy.html", Data: j, Status: http.StatusConflict}, nil
	}
	return redirectTo(r, j), nil
}

// repeatJob runs the command of a job again, for a plan that was canceled or has expired.
func (s *casesSection) repeatJob(r *page.Request, j *jobs.Job) page.Response {
	response, err := s.start(r, j.Args)
	if err != nil {
		return page.Response{Title: i18n.Textf("Error"), Template: "error.html", Data: err, Status: http.StatusInternalServerError}
	}
	return response
}

func requestedCommand(r *page.Request) ([]string, error) {
	if err := r.ParseForm(); err != nil {
		return nil, workflow.Usage(err)
	}
	if r.PostForm.Get("operation") != "apply" {
		args, err := commandOf(r.PostForm)
		return r.Cluster.WithIdentity(args...), err
	}
	c, err := localCase(r, r.PostForm.Get("case"))
	if err == nil && !c.Applicable() {
		err = workflow.Usage(i18n.Errorf("case %s has already begun, or has no plan for this cluster's hosts", c.Name))
	}
	return []string{"case", "apply", c.Dir}, err
}

func redirectTo(r *page.Request, j *jobs.Job) page.Response {
	return page.Response{Redirect: r.Link("plans", j.ID)}
}

// withJob returns a handler for the job that the path names.
func (s *casesSection) withJob(handle func(*page.Request, *jobs.Job) page.Response) page.Handler {
	return func(r *page.Request) (page.Response, error) {
		if j := s.jobs.Find(r.Cluster.ID, func(j *jobs.Job) bool { return j.ID == r.PathValue("job") }); j != nil {
			return handle(r, j), nil
		}
		return page.Response{Title: i18n.Textf("Error"), Template: "error.html", Status: http.StatusNotFound,
			Data: i18n.Errorf("this plan is no longer open: if it was approved, it is in the list of cases")}, nil
	}
}

func showJob(r *page.Request, j *jobs.Job) page.Response {
	if r.MayAct {
		j.Visit()
	}
	p := jobPage{State: j.State(), Job: j, Command: r.Cluster.Command(j.Args...), IdleLimit: jobs.IdleLimit}
	switch {
	case p.Approved: // until the run begins, the job can still fail, for example because its plan is stale
		if c, _ := localCase(r, p.Proposal.Plan.Case); casefile.Begun(c.Journal) {
			return page.Response{Redirect: r.Link("cases", c.Name)}
		}
	case p.Waiting():
		p.Details = detailsOf(r, cases.Status{Case: casefile.Case{Name: p.Proposal.Plan.Case, Plan: &p.Proposal.Plan}})
	}
	return page.Response{Title: i18n.Textf("Review the plan"), Template: "job.html", Data: p, Busy: p.Alive() && !p.Waiting()}
}

func approveJob(r *page.Request, j *jobs.Job) page.Response {
	id := r.PostFormValue("plan") // parses the form
	j.Answer(jobs.Answer{Plan: id, Words: r.PostForm["confirm"]})
	return redirectTo(r, j)
}

func cancelJob(r *page.Request, j *jobs.Job) page.Response {
	j.Cancel()
	return redirectTo(r, j)
}
