package pages

import (
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// deletedPage is the data of list.html.
type deletedPage struct {
	deletedFilter
	// Backup is the ID of the chosen backup, ID@REVISION for a recovery point, or empty for etcd's history.
	Backup  string
	Backups page.Reading[[]backup.Candidate]
	Listing page.Reading[undelete.Listing]
	// Total counts the objects that are not routine, whatever the filter. Gone counts those of them
	// that the cluster is known to lack.
	Total, Gone   int
	Kinds         []string
	Rows, Routine limited[deletedRow]
	// Recreated were deleted after the backup, and exist again. Present are the other results of a search
	// in a backup that the cluster has too.
	Recreated, Present limited[deletedRow]
}

// deletedRow is an object with the source that it is in.
type deletedRow struct {
	undelete.Listed
	Backup string
}

// deletedFilter is what the reader searches for.
type deletedFilter struct{ Query, Kind, Namespace string }

// Active reports whether the reader searches for anything.
func (f deletedFilter) Active() bool { return f != deletedFilter{} }

func (f deletedFilter) matches(o undelete.Listed) bool {
	if f.Kind != "" && f.Kind != o.Kind {
		return false
	}
	if isItself := o.IsNamespace() && o.Name == f.Namespace; f.Namespace != "" && f.Namespace != o.Namespace && !isItself {
		return false
	}
	text := strings.ToLower(strings.Join([]string{o.String(), path.Join(o.Resource, o.Name), path.Join(o.Resource, o.Namespace, o.Name),
		path.Join(o.Kind, o.Name), path.Join(o.Resource+"."+o.Group, o.Namespace, o.Name), path.Join(o.Resource+"."+o.Group, o.Name)}, " "))
	return !slices.ContainsFunc(strings.Fields(strings.ToLower(f.Query)), func(word string) bool { return !strings.Contains(text, word) })
}

func (s deletedSection) list(r *page.Request) (page.Response, error) {
	q := r.URL.Query()
	p := deletedPage{deletedFilter: deletedFilter{strings.TrimSpace(q.Get("q")), q.Get("kind"), strings.TrimSpace(q.Get("namespace"))}, Backup: q.Get("backup")}
	limit, _ := strconv.Atoi(q.Get("limit")) // anything else selects the default
	for _, l := range []*limited[deletedRow]{&p.Rows, &p.Routine, &p.Recreated, &p.Present} {
		l.limit = min(limit, maxExpanded)
	}
	source, err := s.source(r.Cluster, p.Backup)
	if err != nil {
		return page.Response{}, err
	}
	p.Listing, p.Backups = source, readDeleted(s.backups, r.Cluster, undelete.Backups)
	if p.Backup != "" && source.Ready() {
		p.Listing = readDeleted(s.missing, r.Cluster, func(ctx context.Context, w *workflow.Workflow) (undelete.Listing, error) {
			return source.Value.Missing(ctx, w), nil
		}, p.Backup)
	}
	p.addRows(p.Listing.Value.Objects)
	p.addPresent(p.Listing.Value.Present)
	return page.Response{Title: i18n.Textf("Deleted objects"), Template: "list.html", Data: p, Busy: p.Listing.Loading || p.Backups.At.IsZero()}, nil
}

// addRows applies the filter. The contents of a deleted namespace have their own rows only in a search.
func (p *deletedPage) addRows(all []undelete.Listed) {
	kinds := map[string]bool{p.Kind: true}
	for _, o := range all {
		kinds[o.Kind] = true
		if !o.Routine {
			p.Total++
			if o.Now == undelete.Gone {
				p.Gone++
			}
		}
		switch {
		case !p.matches(o):
		case o.Routine:
			p.Routine.add(deletedRow{o, p.Backup})
		case !o.Grouped || p.Active():
			p.Rows.add(deletedRow{o, p.Backup})
		}
	}
	delete(kinds, "")
	p.Kinds = slices.Sorted(maps.Keys(kinds))
}

// addPresent applies the filter to the objects of a backup that the cluster has too.
func (p *deletedPage) addPresent(all []undelete.Listed) {
	for _, o := range all {
		switch {
		case !p.matches(o):
		case o.Recreated && o.Routine:
			p.Routine.add(deletedRow{o, p.Backup})
		case o.Recreated:
			p.Recreated.add(deletedRow{o, p.Backup})
		case p.Active() && !o.Routine:
			p.Present.add(deletedRow{o, p.Backup})
		}
	}
}

// CountsContents reports whether a row shows the number of objects in a namespace.
func (p deletedPage) CountsContents() bool {
	return slices.ContainsFunc(p.Rows.Shown, func(r deletedRow) bool { return r.Contents > 0 })
}

// IsPoint reports whether the source is a recovery point in the shipped log.
func (p deletedPage) IsPoint() bool { return pitr.IsRecoveryPoint(p.Backup) }

// Choices returns the backups to offer: the newest ones, the chosen one, and one for each earlier day.
func (p deletedPage) Choices() (out []backup.Candidate) {
	lastDay := ""
	for i, b := range p.Backups.Value {
		day := b.Created.UTC().Format(time.DateOnly)
		if i < maxObjectsShown || b.ID == p.Backup || day != lastDay {
			out = append(out, b)
		}
		lastDay = day
	}
	return out
}
