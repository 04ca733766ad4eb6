// Package readiness is the console's page about how well a cluster is prepared for a disaster: the
// audit, certificate expiry and the trend of drills.
package readiness

import (
	"context"
	"embed"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/drills"
	"github.com/salvor-project/salvor/internal/workflow/readiness"
)

//go:embed *.html *.css
var files embed.FS

// auditInterval is long, because an audit reads the cluster's objects.
const auditInterval = 10 * time.Minute

// source returns the last reading of one part of the page.
type source[T any] func(page.Cluster) page.Reading[T]

// view is the data of readiness.html.
type view struct {
	Audit        auditView
	Certificates expiryView
	Drills       drillView
}

// Section returns the readiness page.
func Section(loader *page.Loader) page.Section {
	return sectionOf(
		cached(loader, auditInterval, readiness.AuditInBackground),
		cached(loader, 5*time.Minute, readiness.ReadExpiries),
		cached(loader, time.Minute, drills.ReadTrend))
}

// cached returns a source that reads again after interval, or as soon as a case starts or ends.
func cached[T any](loader *page.Loader, interval time.Duration, read func(context.Context, *workflow.Workflow) (T, error)) source[T] {
	cache := page.NewCache[T](loader, page.CacheLimits{Interval: interval, Entries: 32, Loads: 2})
	return func(c page.Cluster) page.Reading[T] {
		return cache.Get(c.Key(), func(ctx context.Context) (T, error) { return read(ctx, c.Workflow()) })
	}
}

func sectionOf(audits source[audit.Audit], expiries source[readiness.Expiries], trends source[drills.Trend]) page.Section {
	title := i18n.Textf("Readiness")
	return page.Section{Name: "readiness", Title: title, Files: files, Routes: map[string]page.Handler{
		"GET /readiness": func(r *page.Request) (page.Response, error) {
			a, e, d := audits.start(r.Cluster), expiries.start(r.Cluster), trends.start(r.Cluster)
			v := view{newAuditView(<-a), newExpiryView(<-e, r.Now), newDrillView(<-d)}
			return page.Response{Title: title, Template: "readiness.html", Data: v, Busy: v.Audit.Loading || v.Certificates.Loading || v.Drills.Loading}, nil
		},
	}}
}

// start reads in the background, so that the waits for the parts do not add up.
func (s source[T]) start(c page.Cluster) <-chan page.Reading[T] {
	result := make(chan page.Reading[T], 1)
	go func() { result <- s(c) }()
	return result
}

// excerpt is the beginning of a list, and the number of the other items.
type excerpt[T any] struct {
	Items []T
	More  int
}

func first[T any](n int, all []T) excerpt[T] {
	n = min(n, len(all))
	return excerpt[T]{all[:n], len(all) - n}
}
