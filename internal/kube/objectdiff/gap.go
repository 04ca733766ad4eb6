// Package objectdiff tells what of a cluster's objects was created, changed or deleted
// between two moments: between a backup and the disk that survived, say, which is what
// a restore of the backup takes away.
//
// Compare merges two streams of objects that are in the order of their keys, so it
// holds one object of each and no more. A stream is any function that visits them;
// datadir/diff makes one of a db, and whoever reads objects from elsewhere wraps it:
//
//	before := func(ctx context.Context, visit func(gap.Object) error) error {
//		return backup.Each(ctx, "", func(o objects.Object) error {
//			return visit(gap.Object{Key: []byte(o.Key), Value: o.Stored, CreateRevision: o.Created, ModRevision: o.Modified, Unreadable: o.Unreadable, Checksum: o.Checksum})
//		})
//	}
//	csv := gap.NewCSV(file)
//	sum, err := gap.Compare(ctx, before, after, csv.Change)
package objectdiff

import (
	"bytes"
	"context"
	"errors"
	"iter"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Object is one object of a stream, or any other key of etcd.
type Object struct {
	Key []byte
	// Value is what is stored. Two encrypted values count as the same only if they
	// are so byte for byte; decrypted ones tell more.
	Value []byte
	// CreateRevision is 0 where a source knows none.
	CreateRevision, ModRevision, Version, Lease int64
	// Unreadable says why there is no value. Such an object is the same on both sides
	// if its revisions and checksums are.
	Unreadable error
	// Checksum is the checksum of the value as etcd stores it, or 0 if that is unknown.
	Checksum uint32
}

// Stream visits objects in ascending byte order of their keys. They are valid during
// the visit only. An error of visit ends it and is returned, also wrapped.
type Stream func(ctx context.Context, visit func(Object) error) error

// Compare calls visit for every key that is not the same in a and b, in the order of
// keys, and sums up. An error of visit ends the comparison and is returned as it is. So
// does an error of a stream: what it did not show must not be taken for deleted.
func Compare(ctx context.Context, a, b Stream, visit func(Change) error) (Summary, error) {
	s := Summary{resources: map[string]*Count{}}
	left, right := pull(ctx, a), pull(ctx, b)
	defer left.stop()
	defer right.stop()
	left.step()
	right.step()
	for (left.head != nil || right.head != nil) && left.err == nil && right.err == nil {
		kind, same := meet(left.head, right.head)
		s.note(kind, same, left.head, right.head)
		if !same {
			change := describe(kind, left.head, right.head)
			s.count(change)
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
	s.settle()
	return s, errors.Join(left.err, right.err)
}

// meet compares what stands at the head of the two streams. The kind tells on which
// side the lesser key is.
func meet(a, b *Object) (k Kind, same bool) {
	switch {
	case b == nil || (a != nil && bytes.Compare(a.Key, b.Key) < 0):
		return Deleted, false
	case a == nil || bytes.Compare(a.Key, b.Key) > 0:
		return Created, false
	}
	anew := a.CreateRevision != b.CreateRevision && a.CreateRevision > 0 && b.CreateRevision > 0
	if anew || a.Lease != b.Lease {
		return Changed, false
	}
	if a.Unreadable != nil || b.Unreadable != nil {
		otherBytes := a.Checksum != b.Checksum && a.Checksum != 0 && b.Checksum != 0
		return Changed, a.ModRevision == b.ModRevision && !otherBytes
	}
	return Changed, bytes.Equal(a.Value, b.Value)
}

// pulled is one side while it is read: head is nil at its end.
type pulled struct {
	head *Object
	last []byte
	next func() (Object, bool)
	stop func()
	err  error
}

var errStopped = i18n.Errorf("stopped")

func pull(ctx context.Context, stream Stream) *pulled {
	p := &pulled{}
	p.next, p.stop = iter.Pull(func(yield func(Object) bool) {
		err := stream(ctx, func(o Object) error {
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

// step moves on.
func (p *pulled) step() {
	o, ok := p.next()
	if !ok {
		p.head = nil
		return
	}
	if p.head != nil && bytes.Compare(o.Key, p.last) <= 0 {
		p.err = i18n.Errorf("compare: %q comes after %q: the keys are not in ascending order", o.Key, p.last)
	}
	p.head, p.last = &o, append(p.last[:0], o.Key...)
}
