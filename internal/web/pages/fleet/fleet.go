// Package fleet is the console's list of all clusters.
package fleet

import (
	"embed"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

//go:embed *.html *.css
var files embed.FS

const (
	pageSize     = 50
	readInterval = 30 * time.Second
)

// Section returns the page of the clusters in dir.
func Section(loader *page.Loader, dir string) page.Section {
	reader, title := fleet.NewReader(dir, fleet.DefaultTimeout), i18n.Textf("Fleet")
	cache := page.NewCache[fleet.Overview](loader, page.CacheLimits{Interval: readInterval, Entries: 1, Loads: 1})
	show := func(r *page.Request) (page.Response, error) {
		v := view{Dir: dir, Reading: cache.Get(dir, reader.Read), Columns: fleet.Columns()}
		v.fill(reader.Overview(r.Now), r.URL.Query()) // unlike the cached result, this has the rows of a read in progress
		return page.Response{Title: title, Template: "fleet.html", Data: v, Busy: v.Reading.Loading}, nil
	}
	return page.Section{Name: "fleet", Title: title, Global: true, Files: files, Routes: map[string]page.Handler{"GET /fleet": show}}
}

type view struct {
	Dir     string
	Reading page.Reading[fleet.Overview]
	Columns []i18n.Text
	Figures []figure
	// Worst is the state of the headline.
	Worst                          page.State
	Total, Unsafe, Partly, Pending int

	// Search and State are the filter, and Rows is one page of its matches.
	Search string
	State  status.State
	Rows   []row
	// Previous and Next are zero if there is no such page.
	Page, Pages, Previous, Next int
}

// figure is the number of clusters in one state.
type figure struct {
	State status.State
	Label i18n.Text
	Count int
}

type row struct {
	fleet.Row
	Summary []cell
}

// Class returns the console's equivalent of a state.
func (view) Class(s status.State) page.State {
	if s == status.Remark {
		return page.Warning
	}
	return page.State(s)
}

func (v *view) fill(o fleet.Overview, query url.Values) {
	count := func(s status.State, label i18n.Text) figure { return figure{s, label, o.Count(s)} }
	v.Figures = []figure{count(status.Problem, i18n.Textf("Not safe")), count(status.Unknown, i18n.Textf("Unknown")),
		count(status.Remark, i18n.Textf("With remarks")), count(status.OK, i18n.Textf("Safe"))}
	v.Total, v.Unsafe = len(o.Clusters), o.Count(status.Problem, status.Unknown)
	v.Partly = o.PartlyProtected()
	v.Pending = v.Total - v.Unsafe - o.Count(status.OK, status.Remark)
	switch {
	case v.Unsafe > 0:
		v.Worst = v.Class(o.Clusters[0].State)
	case v.Pending > 0:
		v.Worst = page.Running
	case v.Partly > 0:
		v.Worst = page.Warning
	default:
		v.Worst = page.OK
	}

	v.Search, v.State = strings.TrimSpace(query.Get("q")), status.State(query.Get("state"))
	matches := slices.DeleteFunc(o.Clusters, func(r fleet.Row) bool { return !v.matches(r) })
	wanted, _ := strconv.Atoi(query.Get("page")) // anything else is the first page
	v.Pages = (len(matches) + pageSize - 1) / pageSize
	v.Page = max(1, min(wanted, v.Pages))
	if v.Previous = v.Page - 1; v.Page < v.Pages {
		v.Next = v.Page + 1
	}
	for _, r := range matches[v.Previous*pageSize : min(len(matches), v.Page*pageSize)] {
		v.Rows = append(v.Rows, row{r, cellsOf(r, o.At)})
	}
}

func (v *view) matches(r fleet.Row) bool {
	inState := r.State == v.State && !r.Pending()
	return (v.State == "" || inState) && strings.Contains(strings.ToLower(r.ID+" "+r.Cluster), strings.ToLower(v.Search))
}
