package pages

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

// Overview returns the cluster page: the diagnosis, with a diagram of the control plane.
func Overview(loader *page.Loader, open *jobs.List) page.Section {
	cache := page.NewCache[monitor.Status](loader, page.CacheLimits{Interval: time.Second, Entries: 16, Loads: 4})
	listings := page.NewCache[backups.Points](loader, page.CacheLimits{Interval: time.Minute, Entries: 16, Loads: 4})
	all := &statuses{last: map[string]keyedStatus{}}
	return overviewSection(open, func(c page.Cluster) page.Reading[monitor.Status] {
		return cache.Get(c.Key(), func(ctx context.Context) (monitor.Status, error) { return all.update(ctx, c) })
	}, func(c page.Cluster) page.Reading[backups.Points] {
		return listings.Get(c.Key(), func(ctx context.Context) (backups.Points, error) { return backups.ListPoints(ctx, c.Workflow()) })
	})
}

func overviewSection(open *jobs.List, read func(page.Cluster) page.Reading[monitor.Status], list func(page.Cluster) page.Reading[backups.Points]) page.Section {
	title := i18n.Textf("Cluster")
	return page.Section{Name: "cluster", Title: title, Files: filesOf("overview"), Routes: map[string]page.Handler{
		"GET /cluster": func(r *page.Request) (page.Response, error) {
			v := newOverviewView(r, read(r.Cluster))
			v.Job = open.Unapproved(r.Cluster.ID)
			if v.Diagnosis.Scenario == diagnose.Healthy && !v.Case.Running {
				v.Vault = &vaultView{list(r.Cluster)}
			}
			return page.Response{Title: title, Template: "overview.html", Data: v, Busy: v.Reading.At.IsZero() || v.Outdated}, nil
		},
	}}
}

// statuses holds the last status of each recently observed cluster, on which the next one depends.
type statuses struct {
	mu   sync.Mutex
	last map[string]keyedStatus
}

// keyedStatus is a status with the cluster's cache key at that time.
type keyedStatus struct {
	monitor.Status
	key string
}

func (all *statuses) update(ctx context.Context, c page.Cluster) (monitor.Status, error) {
	all.mu.Lock()
	maps.DeleteFunc(all.last, func(id string, s keyedStatus) bool { return id != c.ID && time.Since(s.Facts.At) > 15*time.Minute })
	last := all.last[c.ID]
	all.mu.Unlock()
	if last.key != c.Key() {
		last.Expire()
	}
	s, err := monitor.Update(ctx, c.Workflow(), last.Status)
	all.mu.Lock()
	defer all.mu.Unlock()
	all.last[c.ID] = keyedStatus{s, c.Key()}
	return s, err
}
