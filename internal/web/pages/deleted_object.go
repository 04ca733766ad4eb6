package pages

import (
	"context"
	"net/http"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// objectPage is the data of object.html.
type objectPage struct {
	deletedRow
	Listing page.Reading[undelete.Listing]
	// Found is true if the listing has the object. The fields below are only set then.
	Found      bool
	Wanted     undelete.Wanted
	Inspection page.Reading[undelete.Inspection]
	Plan       undeletePlan

	cluster page.Cluster
}

func (s deletedSection) object(r *page.Request) (_ page.Response, err error) {
	q := r.URL.Query()
	p := objectPage{cluster: r.Cluster}
	p.Backup, p.Ref = q.Get("backup"), worklist.Ref{Group: q.Get("group"), Kind: q.Get("kind"), Namespace: q.Get("namespace"), Name: q.Get("name")}
	if p.Kind == "" || p.Name == "" {
		return page.Response{}, workflow.Usage(i18n.Errorf("the link has no kind or no name: open the object from the list of deleted objects"))
	}
	if p.Listing, err = s.source(r.Cluster, p.Backup); err != nil {
		return page.Response{}, err
	}
	response := page.Response{Title: i18n.Verbatim(p.Name), Template: "object.html", Data: &p, Busy: p.Listing.Loading}
	if !p.Listing.Ready() {
		return response, nil
	}
	o, found := p.Listing.Value.Find(p.ID())
	if !found {
		response.Status = http.StatusNotFound
		return response, nil
	}
	p.Found, p.Listed, p.Wanted = true, o, p.Listing.Value.Wanted(o)
	p.Inspection = s.inspect(r.Cluster, p.Listing.Value, o)
	p.Plan, response.Busy = newUndeletePlan(p.Inspection.Value.Preview, p.Backup), p.Inspection.Loading
	return response, nil
}

func (s deletedSection) inspect(c page.Cluster, l undelete.Listing, o undelete.Listed) page.Reading[undelete.Inspection] {
	cache := s.objects
	if o.IsNamespace() {
		cache = s.namespaces
	}
	if l.Backup == "" { // the history changes, and is in memory
		return readDeleted(cache, c, func(ctx context.Context, w *workflow.Workflow) (undelete.Inspection, error) {
			e, err := l.Excerpt(ctx, w, o)
			if err != nil {
				return undelete.Inspection{}, err
			}
			return e.Inspect(ctx, w)
		}, o.ID())
	}
	e := readBackup(s.excerpts, c, func(ctx context.Context, w *workflow.Workflow) (undelete.Excerpt, error) {
		return l.Excerpt(ctx, w, o)
	}, o.ID(), l.Backup)
	if !e.Ready() {
		return waitingFor[undelete.Inspection](e)
	}
	return readDeleted(cache, c, e.Value.Inspect, o.ID(), l.Backup)
}

// Source returns the value of --source, which is empty for etcd's history.
func (p *objectPage) Source() string {
	if p.Backup == "" {
		return ""
	}
	return cluster.VaultSource(p.Backup).String()
}

// Command returns the command line that restores the object.
func (p *objectPage) Command(flags ...string) string {
	args := append([]string{"undelete"}, p.Wanted.Names...)
	for _, flag := range [][]string{{"-n", p.Wanted.Namespace}, {"--all-in", p.Wanted.AllIn}, {"--source", p.Source()}} {
		if flag[1] != "" {
			args = append(args, flag...)
		}
	}
	// A control character in a name must not be pasted into a terminal.
	return cluster.PrintableLine(p.cluster.KeyCommand(append(args, flags...)...))
}

// banner is the headline of an object's page.
type banner struct {
	State page.State
	Text  i18n.Text
}

// Banner says what has become of the object.
func (p *objectPage) Banner() banner {
	switch in := p.Inspection.Value; {
	case in.Now == undelete.Gone:
		return banner{page.Problem, i18n.Textf("This object is gone from the cluster")}
	case in.Terminating:
		return banner{page.Warning, i18n.Textf("This object is being deleted")}
	case in.Same && p.Plan.Changes.Len()+p.Plan.Blocked.Len() > 0:
		return banner{page.Warning, i18n.Textf("This object exists, but others that belong with it are gone")}
	case in.Same:
		return banner{page.OK, i18n.Textf("This object exists with the same content")}
	case in.Now == undelete.Exists:
		return banner{page.Warning, i18n.Textf("This object exists with different content")}
	}
	return banner{page.Unknown, i18n.Textf("Whether this object exists now is unknown")}
}
