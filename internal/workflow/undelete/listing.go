package undelete

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Presence says whether the cluster has an object now. It is empty if that is unknown.
type Presence string

// The known values of Presence.
const (
	Gone   Presence = "gone"
	Exists Presence = "exists"
)

// Listed is an object of a Listing.
type Listed struct {
	worklist.Ref
	// When is the period of its deletion. A backup does not have it.
	When deletions.Span
	Now  Presence
	// Recreated is true if it was deleted after the backup, and the cluster has a new object of its name.
	Recreated bool
	// Routine is true if undelete skips it by default, mostly because a controller recreates it.
	Routine bool
	// Grouped is true if its namespace was deleted too. Contents counts such objects for a
	// Namespace, except the routine ones.
	Grouped  bool
	Contents int

	key      string
	revision int64
	instance instance
}

// IsNamespace reports whether the object is a Namespace, which is restored with its contents.
func (l Listed) IsNamespace() bool { return l.Group == "" && l.Kind == "Namespace" }

// Listing names the objects that can be restored from etcd's history or from a backup. Its methods do
// not modify it.
type Listing struct {
	// Backup is the backup's ID, or empty for the history.
	Backup string
	// Since is when the history begins, or when the backup was taken.
	Since   time.Time
	Objects []Listed
	// Present are the objects that Missing has left out.
	Present []Listed
	// Notes explain what the listing does not cover.
	Notes []i18n.Text
	// NowErr is why the objects could not be compared with the cluster.
	NowErr error

	history Pool
}

// ListHistory lists the last deletion of each object in etcd's history, the newest first.
func ListHistory(ctx context.Context, w *workflow.Workflow) (Listing, error) {
	fleet, err := connect(w)
	if err != nil {
		return Listing{}, err
	}
	defer fleet.Close()
	r, err := readHistory(ctx, fleet)
	if err != nil {
		return Listing{}, err
	}
	l := r.listing()
	l.NowErr = lookUpNewest(ctx, fleet, l.Objects)
	return l, nil
}

func connect(w *workflow.Workflow) (*rpc.Fleet, error) {
	cfg, err := w.Config()
	if err != nil {
		return nil, err
	}
	return w.Fleet(cfg)
}

func (r Recent) listing() Listing {
	l := Listing{Since: r.Since, Notes: r.Unread, history: r.Pool()}
	seen := map[worklist.Need]bool{}
	for _, d := range r.Deleted {
		if !seen[d.ID()] {
			seen[d.ID()] = true
			l.Objects = append(l.Objects, Listed{Ref: d.Ref, When: d.When, Routine: d.SkippedByDefault(), revision: d.Revision})
		}
	}
	groupByNamespace(l.Objects)
	return l
}

// groupByNamespace sets Grouped and Contents.
func groupByNamespace(all []Listed) {
	namespaces := map[string]*Listed{}
	for i, o := range all {
		if o.IsNamespace() {
			namespaces[o.Name] = &all[i]
		}
	}
	for i, o := range all {
		// A later deletion happened in a new namespace of the same name.
		if ns := namespaces[o.Namespace]; ns != nil && o.revision <= ns.revision && !o.Routine {
			all[i].Grouped = true
			ns.Contents++
		}
	}
}

// maxLookups limits the API requests for one listing of the history.
const maxLookups = 50

// lookUpNewest sets Now for the first objects that are not routine.
func lookUpNewest(ctx context.Context, fleet *rpc.Fleet, all []Listed) error {
	h, err := fleet.API(ctx)
	if err != nil {
		return err
	}
	namespaces, lookups := map[string]Presence{}, 0
	for i := range all {
		switch o := &all[i]; {
		case namespaces[o.Namespace] == Gone:
			o.Now = Gone
		case !o.Routine && o.Version != "" && lookups < maxLookups:
			lookups++
			if _, o.Now, err = lookUp(ctx, fleet, h, o.Ref); err != nil {
				return err
			}
			if o.IsNamespace() {
				namespaces[o.Name] = o.Now
			}
		}
	}
	return nil
}

func lookUp(ctx context.Context, fleet *rpc.Fleet, h *rpc.Host, r worklist.Ref) (map[string]any, Presence, error) {
	live, err := h.Get(ctx, fleet.Config, r.Path())
	switch {
	case err != nil:
		return nil, "", err
	case live == nil:
		return nil, Gone, nil
	}
	return live, Exists, nil
}

// Find returns an object of the listing.
func (l Listing) Find(id worklist.Need) (Listed, bool) {
	i := slices.IndexFunc(l.Objects, func(o Listed) bool { return o.ID() == id })
	if i < 0 {
		return Listed{}, false
	}
	return l.Objects[i], true
}

// Wanted returns the selection that restores exactly one object, or a Namespace with its contents.
func (l Listing) Wanted(o Listed) Wanted {
	if o.IsNamespace() {
		return Wanted{AllIn: o.Name}
	}
	kind := o.Resource
	isAmbiguous := slices.ContainsFunc(l.Objects, func(other Listed) bool { return other.Resource == o.Resource && other.Group != o.Group })
	if isAmbiguous || o.Custom() {
		kind += "." + o.Group
	}
	return Wanted{Names: []string{kind + "/" + o.Name}, Namespace: o.Namespace}
}
