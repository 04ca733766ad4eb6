package pages

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/history"
)

// changesPage is the data of changes.html.
type changesPage struct {
	Query string
	// Day is true if the list covers a day instead of an hour.
	Day  bool
	List page.Reading[history.List]
	Rows limited[changes.Change]
}

func (s deletedSection) changes(r *page.Request) (page.Response, error) {
	q := r.URL.Query()
	p := changesPage{Query: strings.TrimSpace(q.Get("q")), Day: q.Get("since") == "24h"}
	p.List = readDeleted(s.changeLists, r.Cluster, p.load, p.Day)
	for _, c := range p.List.Value.Changes {
		text := strings.ToLower(strings.Join([]string{c.ID, c.Group, c.Object.String(), c.Object.Resource, c.User, c.Manager}, " "))
		if !slices.ContainsFunc(strings.Fields(strings.ToLower(p.Query)), func(word string) bool { return !strings.Contains(text, word) }) {
			p.Rows.add(c)
		}
	}
	return page.Response{Title: i18n.Textf("Changes to objects"), Template: "changes.html", Data: p, Busy: p.List.Loading}, nil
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
	var q history.Query
	if p.Day {
		q.Since = time.Now().Add(-24 * time.Hour)
	}
	return history.Read(ctx, fleet, q)
}

// Warnings say what the list may lack.
func (p changesPage) Warnings() []i18n.Text { return p.List.Value.Warnings(p.List.At) }

// StartsGroup reports whether a row is the first of its group.
func (p changesPage) StartsGroup(i int) bool {
	group := p.Rows.Shown[i].Group
	return group != "" && (i == 0 || p.Rows.Shown[i-1].Group != group)
}
