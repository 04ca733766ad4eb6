package undelete

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Pool is a set of objects that can be restored.
type Pool struct {
	// What describes the pool. At is the time of its objects. It is zero for etcd's history,
	// which has each object as it was just before its deletion.
	What i18n.Text
	At   time.Time
	// Since is how far back etcd's history goes. It is zero for other pools.
	Since time.Time
	// System is the UID of kube-system, which identifies the cluster. It is empty if the pool lacks it.
	System string

	// onlyDeleted is true if every object in the pool has been deleted.
	onlyDeleted bool
	// unproven is set if the source has failed its checksum.
	unproven i18n.Text
	// untrustedSigner is set if the source is an untrusted backup.
	untrustedSigner string
	// unread lists the resources that the pool may lack objects of, as RESOURCE.GROUP or *.GROUP.
	unread  []string
	entries []entry
	get     func(context.Context, entry) (Decoded, error)
}

// entry is an object that may not have been decoded yet.
type entry struct {
	worklist.Ref
	key     string
	decoded *Decoded
	// created is the revision of its first write, or 0 if the pool does not record it.
	created int64
}

// Pool returns the most recently deleted version of each object.
func (r Recent) Pool() Pool {
	what := i18n.Textf("etcd's history")
	p := Pool{What: what, Since: r.Since, System: r.system, onlyDeleted: true, unread: r.gaps,
		get: func(_ context.Context, e entry) (Decoded, error) { return *e.decoded, nil }}
	seen := map[worklist.Need]bool{}
	for _, d := range r.Deleted {
		if !seen[d.ID()] {
			seen[d.ID()] = true
			p.entries = append(p.entries, entry{Ref: d.Ref, decoded: &d.Decoded})
		}
	}
	return p
}

// FromSource returns a pool of the objects in a source, which must stay open.
func FromSource(ctx context.Context, s *objects.Source) (Pool, error) {
	m := s.Info()
	p := Pool{What: m.WhatText, At: m.At, unread: m.Unread, unproven: m.UnprovenText, untrustedSigner: m.UntrustedSigner}
	p.get = func(ctx context.Context, e entry) (Decoded, error) {
		o, there, err := s.Get(ctx, e.key)
		if err == nil && !there {
			err = i18n.Errorf("%s is no longer in %s", e.Ref, m.WhatText)
		}
		return decode(o), err
	}
	err := s.Each(ctx, "", func(o objects.Object) error {
		p.entries = append(p.entries, entry{Ref: refOf(o), key: o.Key, created: o.Created})
		if o.Group == "" && o.Resource == "namespaces" && o.Name == "kube-system" {
			p.System, _ = recreate.Identity(decode(o).Body)
		}
		return nil
	})
	if err != nil {
		return p, i18n.Errorf("read %s: %w", m.WhatText, err)
	}
	return p, nil
}
