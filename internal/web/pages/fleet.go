package pages

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

const (
	fleetPageSize = 50
	fleetInterval = 30 * time.Second
)

// Fleet returns the page of the clusters in dir.
func Fleet(loader *page.Loader, dir string) page.Section {
	reader, title := fleet.NewReader(dir, fleet.DefaultTimeout), i18n.Textf("Fleet")
	cache := page.NewCache[fleet.Overview](loader, page.CacheLimits{Interval: fleetInterval, Entries: 1, Loads: 1})
	show := func(r *page.Request) (page.Response, error) {
		v := fleetView{Dir: dir, Reading: cache.Get(dir, reader.Read), Columns: fleet.Columns()}
		v.fill(reader.Overview(r.Now), r.URL.Query()) // unlike the cached result, this has the rows of a read in progress
		return page.Response{Title: title, Template: "fleet.html", Data: v, Busy: v.Reading.Loading}, nil
	}
	return page.Section{Name: "fleet", Title: title, Global: true, Files: filesOf("fleet"), Routes: map[string]page.Handler{"GET /fleet": show}}
}

type fleetView struct {
	Dir     string
	Reading page.Reading[fleet.Overview]
	Columns []i18n.Text
	Figures []fleetFigure
	// Worst is the state of the headline.
	Worst                          page.State
	Total, Unsafe, Partly, Pending int

	// Search and State are the filter, and Rows is one page of its matches.
	Search string
	State  string
	Rows   []fleetRow
	pager
}

// fleetFigure is the number of clusters in one state.
type fleetFigure struct {
	// State is the word for it in the filter.
	State string
	Class page.State
	Label i18n.Text
	Count int
}

type fleetRow struct {
	fleet.Row
	Summary []fleetCell
}

// Class returns the console's equivalent of a state.
func (fleetView) Class(s status.State) page.State { return page.StateOf(s.Outcome()) }

func (v *fleetView) fill(o fleet.Overview, query url.Values) {
	count := func(state string, of verdict.Outcome, label i18n.Text) fleetFigure {
		return fleetFigure{state, page.StateOf(of), label, o.Count(of)}
	}
	v.Figures = []fleetFigure{count("problem", verdict.Failed, i18n.Textf("Not safe")), count("unknown", verdict.Unknown, i18n.Textf("Unknown")),
		count("remark", verdict.Warned, i18n.Textf("With remarks")), count("ok", verdict.Passed, i18n.Textf("Safe"))}
	v.Total, v.Unsafe = len(o.Clusters), o.Count(verdict.Failed, verdict.Unknown)
	v.Partly = o.PartlyProtected()
	v.Pending = v.Total - v.Unsafe - o.Count(verdict.Passed, verdict.Warned)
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

	v.Search, v.State = strings.TrimSpace(query.Get("q")), query.Get("state")
	matches := slices.DeleteFunc(o.Clusters, func(r fleet.Row) bool { return !v.matches(r) })
	for _, r := range paginate(&v.pager, matches, fleetPageSize, query.Get("page")) {
		v.Rows = append(v.Rows, fleetRow{r, cellsOf(r, o.At)})
	}
}

func (v *fleetView) matches(r fleet.Row) bool {
	inState := r.State.String() == v.State && !r.Pending()
	return (v.State == "" || inState) && strings.Contains(strings.ToLower(r.ID+" "+r.Cluster), strings.ToLower(v.Search))
}
