package pages

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/drills"
	"github.com/salvor-project/salvor/internal/workflow/readiness"
)

// auditInterval is long, because an audit reads the cluster's objects.
const auditInterval = 10 * time.Minute

// readinessSource returns the last reading of one part of the page.
type readinessSource[T any] func(page.Cluster) page.Reading[T]

// readinessView is the data of readiness.html.
type readinessView struct {
	Audit        auditView
	Certificates expiryView
	Drills       drillView
}

// Readiness returns the page with the audit, certificate expiry and the trend of drills.
func Readiness(loader *page.Loader) page.Section {
	return readinessSection(
		cached(loader, auditInterval, readiness.AuditInBackground),
		cached(loader, 5*time.Minute, readiness.ReadExpiries),
		cached(loader, time.Minute, drills.ReadTrend))
}

// cached returns a source that reads again after interval, or as soon as a case starts or ends.
func cached[T any](loader *page.Loader, interval time.Duration, read func(context.Context, *workflow.Workflow) (T, error)) readinessSource[T] {
	cache := page.NewCache[T](loader, page.CacheLimits{Interval: interval, Entries: 32, Loads: 2})
	return func(c page.Cluster) page.Reading[T] {
		return cache.Get(c.Key(), func(ctx context.Context) (T, error) { return read(ctx, c.Workflow()) })
	}
}

func readinessSection(audits readinessSource[audit.Audit], expiries readinessSource[readiness.Expiries], trends readinessSource[drills.Trend]) page.Section {
	title := i18n.Textf("Readiness")
	return page.Section{Name: "readiness", Title: title, Files: filesOf("readiness"), Routes: map[string]page.Handler{
		"GET /readiness": func(r *page.Request) (page.Response, error) {
			a, e, d := audits.start(r.Cluster), expiries.start(r.Cluster), trends.start(r.Cluster)
			v := readinessView{newAuditView(<-a), newExpiryView(<-e, r.Now), newDrillView(<-d)}
			return page.Response{Title: title, Template: "readiness.html", Data: v, Busy: v.Audit.Loading || v.Certificates.Loading || v.Drills.Loading}, nil
		},
	}}
}

// start reads in the background, so that the waits for the parts do not add up.
func (s readinessSource[T]) start(c page.Cluster) <-chan page.Reading[T] {
	result := make(chan page.Reading[T], 1)
	go func() { result <- s(c) }()
	return result
}

// excerpt is the beginning of a list, and the number of the other items.
type excerpt[T any] struct {
	Items []T
	More  int
}

func firstOf[T any](n int, all []T) excerpt[T] {
	n = min(n, len(all))
	return excerpt[T]{all[:n], len(all) - n}
}
