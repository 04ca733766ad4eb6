package pages

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/history"
)

// Changes returns the section that lists the changes to objects, and undoes them.
func Changes(loader *page.Loader) page.Section {
	lists := page.NewCache[history.List](loader, page.CacheLimits{Interval: time.Minute, Entries: 4, Loads: 1, Backoff: true})
	return page.Section{Name: "changes", Title: i18n.Textf("Changes"), Files: filesOf("changes"), Routes: map[string]page.Handler{
		"GET /changes": func(r *page.Request) (page.Response, error) {
			q := r.URL.Query()
			p := changesPage{Query: strings.TrimSpace(q.Get("q")), Kind: q.Get("kind"), Namespace: strings.TrimSpace(q.Get("namespace")), Day: q.Get("since") == "24h"}
			p.List = readDeleted(lists, r.Cluster, p.load, p.Day)
			p.fill(q.Get("page"))
			return page.Response{Title: i18n.Textf("Changes to objects"), Template: "changes.html", Data: p, Busy: p.List.Loading}, nil
		},
	}}
}

// changesPage is the data of changes.html.
type changesPage struct {
	// Query, Kind and Namespace are the filter, and Kinds are those in the list.
	Query, Kind, Namespace string
	Kinds                  []string
	// Day is true if the list covers a day instead of an hour.
	Day  bool
	List page.Reading[history.List]
	Rows []changes.Change
	pager
}

const changesPerPage = 100

// fill selects the rows of one page. A group counts as one row, so that it can be undone as a whole.
func (p *changesPage) fill(wanted string) {
	kinds := map[string]bool{}
	for _, c := range p.List.Value.Changes {
		kinds[c.Object.Kind] = true
	}
	p.Kinds = slices.Sorted(maps.Keys(kinds))
	matching := changes.Select(p.List.Value.Changes, p.matches, p.Query == "" && p.Kind == "")
	var entries []string
	seen, onPage := map[string]bool{}, map[string]bool{}
	for _, c := range matching {
		if id := cmp.Or(c.Group, c.ID); !seen[id] {
			seen[id], entries = true, append(entries, id)
		}
	}
	for _, id := range paginate(&p.pager, entries, changesPerPage, wanted) {
		onPage[id] = true
	}
	p.Rows = slices.DeleteFunc(matching, func(c changes.Change) bool { return !onPage[cmp.Or(c.Group, c.ID)] })
	for i := range p.Rows {
		p.Rows[i].Describe()
	}
}

func (p *changesPage) matches(c changes.Change) bool {
	o := c.Object
	text := strings.ToLower(strings.Join([]string{c.ID, c.Group, c.GroupName, o.String(), o.Kind + "/" + o.Name, o.Resource + "/" + o.Name, c.User, c.Manager}, " "))
	lacksWord := slices.ContainsFunc(strings.Fields(strings.ToLower(p.Query)), func(word string) bool { return !strings.Contains(text, word) })
	return !lacksWord && cmp.Or(p.Kind, o.Kind) == o.Kind && cmp.Or(p.Namespace, o.Home()) == o.Home()
}

func (p changesPage) load(ctx context.Context, w *workflow.Workflow) (history.List, error) {
	cfg, err := w.Config()
	if err != nil {
		return history.List{}, err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return history.List{}, err
	}
	defer fleet.Close()
	q := history.Query{WithoutFields: true}
	if p.Day {
		q.Since = time.Now().Add(-24 * time.Hour)
	}
	return history.Read(ctx, fleet, q)
}

// Sources say what was read. Like all times in the console, theirs are in UTC.
func (p changesPage) Sources() (all []i18n.Text) {
	for _, s := range p.List.Value.Sources {
		all = append(all, s.TextIn(time.UTC))
	}
	return all
}

// Warnings say what the list may lack.
func (p changesPage) Warnings() []i18n.Text { return p.List.Value.Warnings(p.List.At.UTC()) }

// StartsGroup reports whether a row is the first of its group.
func (p changesPage) StartsGroup(i int) bool {
	group := p.Rows[i].Group
	return group != "" && (i == 0 || p.Rows[i-1].Group != group)
}
