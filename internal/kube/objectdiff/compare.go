// Package objectdiff reports which of a cluster's objects were created, changed or deleted between
// two points in time. For example, comparing a backup with a surviving disk shows what restoring
// the backup would lose.
//
// [Compare] merges two streams of objects in key order, so it holds only one object from each in
// memory. objects.DiffFiles compares two db files. Other sources can be adapted like this:
//
//	before := func(ctx context.Context, visit func(objectdiff.Entry) error) error {
//		return backup.Each(ctx, "", func(o objects.Object) error {
//			return visit(objectdiff.Entry{Key: []byte(o.Key), Value: o.Stored, CreateRevision: o.Created, ModRevision: o.Modified, Unreadable: o.Unreadable, Checksum: o.Checksum})
//		})
//	}
//	csv := objectdiff.NewCSV(file)
//	sum, err := objectdiff.Compare(ctx, before, after, csv.Change)
package objectdiff

import (
	"bytes"
	"context"
	"errors"
	"iter"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Entry is one etcd key in a stream, usually a Kubernetes object.
type Entry struct {
	Key []byte
	// Prefix is that of the API server's keys.
	Prefix kube.Prefix
	// Value is the stored value. Encrypted values are equal only if their bytes are, so decrypt them
	// if possible.
	Value []byte
	// CreateRevision is 0 if the source does not know it.
	CreateRevision, ModRevision, Version, Lease int64
	// Unreadable explains why there is no value. Such an object is unchanged if its revisions and
	// checksums match.
	Unreadable error
	// Checksum is the checksum of the value as etcd stores it, or 0 if that is unknown.
	Checksum uint32
}

// Stream calls visit for each object in ascending key order. An object is valid only during the
// call. An error from visit must stop the stream and be returned, possibly wrapped.
type Stream func(ctx context.Context, visit func(Entry) error) error

// Compare calls visit, in key order, for every key that differs between a and b, and returns a
// summary. An error from visit stops the comparison and is returned unchanged. An error from a
// stream also stops it, so that the objects it did not deliver are not reported as deleted.
func Compare(ctx context.Context, a, b Stream, visit func(Change) error) (Summary, error) {
	s := Summary{resources: map[string]*Count{}}
	left, right := newCursor(ctx, a), newCursor(ctx, b)
	defer left.stop()
	defer right.stop()
	left.step()
	right.step()
	for (left.head != nil || right.head != nil) && left.err == nil && right.err == nil {
		kind, same := compareHeads(left.head, right.head)
		s.countKeys(kind, same, left.head, right.head)
		if !same {
			change := newChange(kind, left.head, right.head)
			s.countChange(change)
			if err := visit(change); err != nil {
				return s, err
			}
		}
		if kind != Created {
			left.step()
		}
		if kind != Deleted {
			right.step()
		}
	}
	s.sortResources()
	return s, errors.Join(left.err, right.err)
}

// compareHeads compares the current objects of the two streams. It returns Deleted if a's key comes
// first, Created if b's does, and otherwise Changed together with whether the objects are equal.
func compareHeads(a, b *Entry) (k Kind, same bool) {
	switch {
	case b == nil || (a != nil && bytes.Compare(a.Key, b.Key) < 0):
		return Deleted, false
	case a == nil || bytes.Compare(a.Key, b.Key) > 0:
		return Created, false
	}
	recreated := a.CreateRevision != b.CreateRevision && a.CreateRevision > 0 && b.CreateRevision > 0
	if recreated || a.Lease != b.Lease {
		return Changed, false
	}
	if a.Unreadable != nil || b.Unreadable != nil {
		otherBytes := a.Checksum != b.Checksum && a.Checksum != 0 && b.Checksum != 0
		return Changed, a.ModRevision == b.ModRevision && !otherBytes
	}
	return Changed, bytes.Equal(a.Value, b.Value)
}

// cursor iterates over one stream. head is nil at the end.
type cursor struct {
	head    *Entry
	lastKey []byte
	next    func() (Entry, bool)
	stop    func()
	err     error
}

var errStopped = i18n.Errorf("stopped")

func newCursor(ctx context.Context, stream Stream) *cursor {
	p := &cursor{}
	p.next, p.stop = iter.Pull(func(yield func(Entry) bool) {
		err := stream(ctx, func(o Entry) error {
			if !yield(o) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			p.err = i18n.Errorf("compare: %w", err)
		}
	})
	return p
}

// step advances to the next object and checks the key order.
func (p *cursor) step() {
	o, ok := p.next()
	if !ok {
		p.head = nil
		return
	}
	if p.head != nil && bytes.Compare(o.Key, p.lastKey) <= 0 {
		p.err = i18n.Errorf("compare: %q comes after %q: the keys are not in ascending order", o.Key, p.lastKey)
	}
	p.head, p.lastKey = &o, append(p.lastKey[:0], o.Key...)
}
