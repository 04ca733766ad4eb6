package undelete

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// These limit the memory of an Excerpt, and the requests of its dry run.
const (
	maxExcerptObjects = 1000
	maxExcerptBytes   = 32 << 20
)

// Excerpt holds an object and all that would be restored with it, so that it can be inspected
// repeatedly without its source.
type Excerpt struct {
	object Decoded
	wanted Wanted
	pool   Pool
	// pickErr is why there is no pool.
	pickErr error
}

// Excerpt reads one of the listing's objects. It downloads a backup again.
func (l Listing) Excerpt(ctx context.Context, w *workflow.Workflow, o Listed) (e Excerpt, err error) {
	p := l.history
	if l.Backup != "" {
		opened, err := Open(ctx, From{Source: cluster.VaultSource(l.Backup), Options: objects.Options{Config: w.Config, Fleet: w.Fleet}})
		if err != nil {
			return e, err
		}
		defer opened.Close()
		p = opened.Pool
	}
	e.wanted = l.Wanted(o)
	e.pool, e.pickErr = p.subset(ctx, e.wanted)
	for _, entry := range p.entries {
		if entry.ID() == o.ID() {
			e.object, err = p.get(ctx, entry)
			return e, err
		}
	}
	return e, p.notFound(i18n.Verbatim(o.String()))
}

// subset returns a pool in memory from which w picks the same objects as from p. It returns copies
// of them, because a dry run modifies what it reads.
func (p Pool) subset(ctx context.Context, w Wanted) (Pool, error) {
	picked, err := p.Pick(ctx, w)
	if err != nil {
		return Pool{}, err
	}
	var entries []entry
	size := 0
	for i, e := range p.entries {
		if picked.choice.roles[i] == unselected {
			continue
		}
		d, err := p.get(ctx, e)
		if err != nil {
			return Pool{}, err
		}
		if size += d.Bytes; size > maxExcerptBytes || len(picked.Objects) > maxExcerptObjects {
			return Pool{}, i18n.Errorf("this restore of %d {object|objects} is too large to preview here: run the dry run in a terminal", len(picked.Objects))
		}
		entries = append(entries, entry{Ref: e.Ref, decoded: &d})
	}
	p.entries, p.get = entries, copyEntry
	return p, nil
}

func copyEntry(_ context.Context, e entry) (Decoded, error) {
	d := *e.decoded
	text, err := recreate.Encode(d.Body)
	if err == nil {
		d.Body, err = recreate.Decode(text)
	}
	return d, err
}
