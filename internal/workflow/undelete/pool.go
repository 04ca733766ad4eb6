package undelete

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Pool is what objects can be taken from.
type Pool struct {
	// What names it for people, At is when the objects were so; zero of a history, which
	// has each as it was last.
	What string
	At   time.Time
	// Since is how far back a history reaches; zero for other pools.
	Since time.Time
	// System is the uid of kube-system, by which clusters are told apart; empty where it
	// is not in the pool.
	System string

	all []entry
	get func(context.Context, entry) (Object, error)
}

// entry is an object that need not be opened yet.
type entry struct {
	recreate.Ref
	key    string
	opened *Object
}

// Pool gives the newest of each object that was deleted.
func (r Recent) Pool() Pool {
	p := Pool{What: "etcd's own history", Since: r.Since, get: func(_ context.Context, e entry) (Object, error) { return *e.opened, nil }}
	seen := map[recreate.Need]bool{}
	for _, d := range r.Deleted {
		if !seen[d.ID()] {
			seen[d.ID()] = true
			p.all = append(p.all, entry{Ref: d.Ref, opened: &d.Object})
		}
	}
	return p
}

// FromSource makes a pool of an opened source, which has to stay open.
func FromSource(ctx context.Context, s *objects.Source) (Pool, error) {
	m := s.Moment()
	p := Pool{What: m.What, At: m.At}
	p.get = func(ctx context.Context, e entry) (Object, error) {
		o, there, err := s.Get(ctx, e.key)
		if err == nil && !there {
			err = i18n.Errorf("%s is not in %s any more", e.Ref, m.What)
		}
		return open(o), err
	}
	err := s.Each(ctx, "", func(o objects.Object) error {
		e := entry{Ref: recreate.Ref{Group: o.Group, Version: o.Version, Resource: o.Resource, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}, key: o.Key}
		if p.all = append(p.all, e); o.Group == "" && o.Resource == "namespaces" && o.Name == "kube-system" {
			m, _ := open(o).Body["metadata"].(map[string]any)
			p.System, _ = m["uid"].(string)
		}
		return nil
	})
	if err != nil {
		return p, i18n.Errorf("read %s: %w", m.What, err)
	}
	return p, nil
}
