package undelete

import (
	"context"

	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

const (
	// batchBytes is the stored size of the objects in one dry run request, which is a single message.
	batchBytes = 512 << 10
	// bulkFrom is the number of objects of one kind after which recreate.Object.Bulk is set.
	bulkFrom = 1000
)

// batcher reads the picked objects for the dry run, a few at a time.
type batcher struct {
	*choice
	remaining []worklist.Ref
	perKind   map[string]int
	// lastDefinition is the CRD that was read last. Objects of one kind follow each other.
	lastDefinition Decoded
}

// next returns the next objects, and the picked ones that they refer to.
func (b *batcher) next(ctx context.Context) (batch []recreate.Object, coming []worklist.Ref, err error) {
	seen := map[worklist.Need]bool{}
	for size := 0; len(b.remaining) > 0 && size < batchBytes; b.remaining = b.remaining[1:] {
		o, err := b.read(ctx, b.remaining[0].ID())
		if err != nil {
			return nil, nil, err
		}
		batch, size = append(batch, o.Object), size+max(o.Bytes, 512)
		related := append(recreate.Owners(o.Object), o.Snapshot)
		for _, r := range recreate.Needs(o.Object) {
			related = append(related, r.Need)
		}
		for _, n := range related {
			if n = b.wanted.Rules.Source(n); !seen[n] && b.has(n) {
				seen[n], coming = true, append(coming, b.wanted.Rules.Target(b.pool.entries[b.index[n]].Ref))
			}
		}
	}
	return batch, coming, nil
}

// read returns a picked object, ready to be created.
func (b *batcher) read(ctx context.Context, n worklist.Need) (Decoded, error) {
	i := b.index[b.wanted.Rules.Source(n)]
	o, err := b.pool.get(ctx, b.pool.entries[i])
	class := recreate.ClassOf(o.Object)
	if err == nil {
		o.Object, _, err = b.wanted.Rules.Apply(o.Object)
	}
	if class == recreate.ClassOf(o.Object) && !b.wanted.Release.Match(class) {
		o.SourceClass = class
	}
	b.perKind[n.Kind]++
	o.Named, o.Dependency, o.Bulk = b.named[n], b.roles[i] == dependency, b.perKind[n.Kind] > bulkFrom && !b.patched[n]
	o.Hold, o.Snapshot, o.KeepExisting = b.held[n], b.snapshots[n].id, b.keepsExisting(o.Object)
	if err != nil || o.Body == nil {
		return o, err
	}
	recreate.Prepare(o.Object)
	if b.wanted.WithoutStatus {
		delete(o.Body, "status")
	}
	if crd := o.Definition().ID(); b.has(crd) {
		if b.lastDefinition.ID() != crd {
			b.lastDefinition, err = b.pool.get(ctx, b.pool.entries[b.index[crd]])
		}
		o.UseVersionOf(b.lastDefinition.Body)
	}
	return o, err
}
