package pages

import (
	"context"
	"io/fs"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

type casesSection struct {
	jobs  *jobs.List
	local *page.Cache[[]cases.Status]
	// Reading the mirrors connects to the hosts, so it is frequent only while one of them is changing.
	idleMirrors, liveMirrors *page.Cache[cases.Mirrors]
}

// Cases returns the list of cases, the live timeline of one, and the approval of a plan.
func Cases(loader *page.Loader, open *jobs.List) page.Section {
	every := func(d time.Duration) page.CacheLimits { return page.CacheLimits{Interval: d, Entries: 16, Loads: 4} }
	s := &casesSection{
		jobs:        open,
		local:       page.NewCache[[]cases.Status](loader, every(time.Second)),
		idleMirrors: page.NewCache[cases.Mirrors](loader, every(20*time.Second)),
		liveMirrors: page.NewCache[cases.Mirrors](loader, every(2*time.Second)),
	}
	return page.Section{Name: "cases", Title: i18n.Textf("Cases"), Files: filesOf("cases"), Routes: map[string]page.Handler{
		"GET /cases":                s.showList,
		"GET /cases/{case}":         s.showCase,
		"GET /cases/{case}/report":  downloadReport,
		"POST /cases/plan":          s.startJob,
		"GET /plans/{job}":          s.withJob(showJob),
		"POST /plans/{job}/approve": s.withJob(approveJob),
		"POST /plans/{job}/again":   s.withJob(s.repeatJob),
		"POST /plans/{job}/cancel":  s.withJob(cancelJob),
	}}
}

// mirrors returns what the hosts have of the named case, or of all cases if name is empty.
func (s *casesSection) mirrors(c page.Cluster, name string) page.Reading[cases.Mirrors] {
	key := c.Key(name)
	load := func(ctx context.Context) (cases.Mirrors, error) { return cases.Mirrored(ctx, c.Workflow(), name) }
	reading := s.idleMirrors.Get(key, load)
	if slices.ContainsFunc(reading.Value.Cases, func(c cases.Status) bool { return c.Running }) {
		if live := s.liveMirrors.Get(key, load); live.At.After(reading.At) {
			return live
		}
	}
	return reading
}

// localCase returns a case of the request's cluster from the cases directory.
func localCase(r *page.Request, name string) (cases.Status, error) {
	local, err := cases.Local(r.Cluster.Workflow(), name)
	if err != nil {
		return cases.Status{}, err
	}
	return caseNamed(local, name)
}

func caseNamed(all []cases.Status, name string) (cases.Status, error) {
	if i := slices.IndexFunc(all, func(c cases.Status) bool { return c.Name == name }); i >= 0 {
		return all[i], all[i].Err
	}
	return cases.Status{}, i18n.WithHint(i18n.Errorf("case %s: %w", name, fs.ErrNotExist), "`salvor case list` lists all cases, including those mirrored on the hosts")
}
