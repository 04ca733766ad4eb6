package pages

import (
	"net/url"
	"strconv"
	"time"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/humantime"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// parsePoint returns the point that a query selects, if any. It is the inverse of pointQuery.
func parsePoint(query url.Values, p backups.Points, now time.Time) (backups.Point, error) {
	if id := query.Get("backup"); id != "" {
		for _, b := range p.Backups {
			if b.ID == id {
				return backups.Point{At: b.Created, Backup: id}, nil
			}
		}
		return backups.Point{}, i18n.Errorf("there is no backup %q in the vault; `salvor vault ls` lists the backups", id)
	}
	if query.Get("at") == "" {
		return backups.Point{}, nil
	}
	at, err := humantime.Parse(query.Get("at"), now.UTC().Truncate(time.Second))
	deleted := query.Get("deleted")
	if err == nil && deleted != "" {
		_, err = pitr.ParseDeletion("delete/" + deleted)
	}
	if err != nil {
		return backups.Point{}, err
	}
	return backups.Point{At: at, Deleted: deleted}, nil
}

func pointQuery(p backups.Point) url.Values {
	if p.Backup != "" {
		return url.Values{"backup": {p.Backup}}
	}
	query := url.Values{"at": {p.At.UTC().Format(time.RFC3339Nano)}}
	if p.Deleted != "" {
		query.Set("deleted", p.Deleted)
	}
	return query
}

// isSettled reports whether a query keeps its meaning when the page is updated: it has an absolute time
// instead of one such as "10m", and says when the point was picked, which identifies the comparison.
func isSettled(query url.Values, p backups.Point) bool {
	return query.Has("picked") && query.Get("at") == pointQuery(p).Get("at")
}

func (v *pointsView) settledLink() string {
	return v.PointLink(v.Picked) + "&picked=" + strconv.FormatInt(v.request.Now.UnixMilli(), 10)
}

// Kept returns the query parameters that stay when another point is picked.
func (v *pointsView) Kept() map[string]string {
	kept, query := map[string]string{}, v.request.URL.Query()
	for _, name := range []string{"range", "search"} {
		if query.Has(name) {
			kept[name] = query.Get(name)
		}
	}
	return kept
}

// PointLink returns the link that picks a point.
func (v *pointsView) PointLink(p backups.Point) string {
	query := pointQuery(p)
	for name, value := range v.Kept() {
		query.Set(name, value)
	}
	return v.request.Link("points") + "?" + query.Encode()
}

// BeforeDeletionLink returns the link to the point just before the deletion of a namespace that is under way.
func (v *pointsView) BeforeDeletionLink(namespace string) string {
	return v.PointLink(backups.Point{At: v.Picked.At, Deleted: "namespaces/" + namespace})
}

// RangeLink returns the link to another range. A search of that whole range must be requested again.
func (v *pointsView) RangeLink(name string) string {
	query := v.request.URL.Query()
	query.Set("range", name)
	query.Del("search")
	return v.request.Link("points") + "?" + query.Encode()
}

// UndeleteLink returns the link to the deleted objects, with the compared data as their source.
func (v *pointsView) UndeleteLink() string {
	query := url.Values{"backup": {v.Preview.Value.Source.Name}}
	return v.request.Link("deleted") + "?" + query.Encode()
}
