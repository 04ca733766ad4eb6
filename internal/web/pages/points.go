package pages

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

const (
	listEvery = 30 * time.Second
	// untilEvicted is the interval of values that are never loaded again.
	untilEvicted = 365 * day
)

type pointsSection struct {
	listings *page.Cache[backups.Points]
	// searches keeps the position in the log between two loads of deletions.
	searches  *page.Cache[*backups.DeletionSearch]
	deletions *page.Cache[backups.Deletions]
	previews  *page.Cache[preview]
}

// Points returns the page of recovery points: a time axis, the backups, and what a restore to a chosen moment would lose.
func Points(loader *page.Loader) page.Section {
	s := pointsSection{
		listings:  page.NewCache[backups.Points](loader, page.CacheLimits{Interval: listEvery, Entries: 32, Loads: 8}),
		searches:  page.NewCache[*backups.DeletionSearch](loader, page.CacheLimits{Interval: untilEvicted, Entries: 64, Loads: 64}),
		deletions: page.NewCache[backups.Deletions](loader, page.CacheLimits{Interval: listEvery, Entries: 64, Loads: 4}),
		previews:  page.NewCache[preview](loader, page.CacheLimits{Interval: untilEvicted, Entries: 128, Loads: 2}),
	}
	return page.Section{Name: "points", Title: pointsTitle(), Files: filesOf("points"), Routes: map[string]page.Handler{"GET /points": s.show}}
}

func pointsTitle() i18n.Text { return i18n.Textf("Recovery points") }

func (s pointsSection) show(r *page.Request) (page.Response, error) {
	c, v := r.Cluster, &pointsView{request: r}
	response := page.Response{Title: pointsTitle(), Template: "points.html", Data: v}
	v.Listing = s.listings.Get(c.Key(), func(ctx context.Context) (backups.Points, error) { return backups.ListPoints(ctx, c.Workflow()) })
	v.Points, v.NoVault = v.Listing.Value, errors.Is(v.Listing.Err, backup.ErrNoVault)
	if len(v.Backups) == 0 {
		response.Busy = v.Listing.Loading
		return response, nil
	}
	query := r.URL.Query()
	if v.Picked, v.PickErr = parsePoint(query, v.Points, r.Now); v.PickErr != nil {
		response.Status = http.StatusBadRequest
	}
	if v.HasPick() && !isSettled(query, v.Picked) {
		return page.Response{Redirect: v.settledLink()}, nil
	}
	v.Window = newWindow(query.Get("range"), v.Backups, v.Picked.At, v.ListedAt)
	if v.CanSearch() {
		v.Deletions = s.searchDeletions(c, v.Points, v.Window, query.Has("search"))
	}
	if v.HasPick() && v.Gap() == nil && v.KeyErr == nil {
		v.Preview = s.compare(c, v.Points, v.Picked, query.Get("picked"))
	}
	response.Busy = v.Preview.Loading || v.Deletions.Loading
	return response, nil
}

// searchDeletions reads only the window's last hour unless whole is set, because a day of log can
// have gigabytes.
func (s pointsSection) searchDeletions(c page.Cluster, p backups.Points, w window, whole bool) page.Reading[backups.Deletions] {
	key, in := c.ID, backups.Period{}
	if w.past {
		key, in.To = fmt.Sprint(key, " until ", w.To.Unix()), w.To
	}
	if whole {
		key, in.From = key+" range "+w.Name, w.From
	}
	search := s.searches.Get(key, func(context.Context) (*backups.DeletionSearch, error) { return new(backups.DeletionSearch), nil })
	if !search.Ready() {
		return page.Reading[backups.Deletions]{Loading: true}
	}
	return s.deletions.Get(c.Key(key), func(ctx context.Context) (backups.Deletions, error) {
		return search.Value.Update(ctx, c.Workflow(), p, in)
	})
}

// compare runs once each time that a point is picked or a case ends, however long the page stays open.
func (s pointsSection) compare(c page.Cluster, p backups.Points, point backups.Point, pickedAt string) page.Reading[preview] {
	key := c.Key(pointQuery(point).Encode(), pickedAt)
	return s.previews.Get(key, func(ctx context.Context) (preview, error) {
		loss, err := backups.PreviewLoss(ctx, c.Workflow(), p, point)
		if errors.Is(err, monitor.ErrCaseRunning) {
			return preview{}, err
		}
		return preview{loss, err}, nil // the cache would retry an error, and download the backup each time
	})
}
