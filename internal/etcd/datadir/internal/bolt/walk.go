package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
)

// Bucket is the start of a bucket's tree: either a root page or, for a small bucket, an inline page
// that is stored within page Parent.
type Bucket struct {
	Root   uint64
	inline []byte
	Parent uint64
}

// Location identifies an element by its page number and its index in that page.
type Location struct {
	Page  uint64
	Index int
}

// Visitor is called for each element of a bucket in key order. key and value are valid only during the
// call. Returning a *Defect reports the element as damaged.
type Visitor func(at Location, key, value []byte) error

// root returns the root bucket, which lists all other buckets.
func (p *File) root() Bucket { return Bucket{Root: p.Meta.Root} }

// asBucket parses the value of an element that has the bucket flag. parentPage contains the element.
func asBucket(value []byte, parentPage uint64) (Bucket, bool) {
	if len(value) < bucketHeader {
		return Bucket{}, false
	}
	b := Bucket{Root: binary.NativeEndian.Uint64(value), Parent: parentPage}
	if b.Root == 0 {
		b.inline = bytes.Clone(value[bucketHeader:])
	}
	return b, true
}

// Buckets lists the buckets of the db.
func (p *File) Buckets(ctx context.Context) (map[string]Bucket, error) {
	all := map[string]Bucket{}
	w := treeWalk{file: p, ctx: ctx, visit: func(at Location, flags uint32, key, value []byte) error {
		b, ok := asBucket(value, at.Page)
		if flags&bucketFlag == 0 || !ok {
			return NewDefect(p.Offset(at), "root entry %q is not a bucket", key)
		}
		all[string(key)] = b
		return nil
	}}
	return all, w.walkBucket(p.root())
}

// Each visits every element of b.
func (p *File) Each(ctx context.Context, b Bucket, visit Visitor) error {
	return p.EachFrom(ctx, b, nil, visit)
}

// ReadAll reads a small bucket into memory. After an error, it returns the elements read so far.
func (p *File) ReadAll(ctx context.Context, b Bucket) (map[string][]byte, error) {
	m := map[string][]byte{}
	return m, p.Each(ctx, b, func(_ Location, key, value []byte) error {
		m[string(key)] = append([]byte(nil), value...)
		return nil
	})
}

// EachFrom visits the elements of b starting at the leaf that contains from, so it may also visit some
// earlier keys.
func (p *File) EachFrom(ctx context.Context, b Bucket, from []byte, visit Visitor) error {
	w := treeWalk{file: p, ctx: ctx, from: from, visit: func(at Location, flags uint32, key, value []byte) error {
		if flags&bucketFlag != 0 {
			return NewDefect(p.Offset(at), "unexpected nested bucket %q", key)
		}
		return visit(at, key, value)
	}}
	return w.walkBucket(b)
}

// Offset returns the file offset of the page at a location.
func (p *File) Offset(at Location) int64 { return int64(at.Page) * int64(p.Meta.PageSize) }

// At reads the element at a known location.
func (p *File) At(b Bucket, at Location) (key, value []byte, err error) {
	if b.Root != 0 {
		if key, value, ok := p.element(at); ok {
			return key, value, nil
		}
	}
	pg, err := p.bucketPage(b, at.Page, 0)
	if err != nil {
		return nil, nil, err
	}
	_, key, value, ok := pg.Leaf(at.Index)
	if !ok || pg.flags != leafPage {
		return nil, nil, NewDefect(p.Offset(at), "element %d no longer exists", at.Index)
	}
	return key, value, nil
}

// ReadLeaf reads a leaf of b into *buf, which it grows if necessary. The page stays valid during later reads.
func (p *File) ReadLeaf(b Bucket, number uint64, buf *[]byte) (Page, error) {
	p.bufs[0] = *buf
	pg, err := p.bucketPage(b, number, 0)
	*buf, p.bufs[0] = p.bufs[0], nil
	return pg, err
}

// bucketPage returns the inline page of b if it has one, and otherwise the page with the given number.
func (p *File) bucketPage(b Bucket, number uint64, depth int) (Page, error) {
	if b.Root == 0 {
		return p.Inline(b)
	}
	return p.Page(number, depth)
}

// LastKey returns the greatest key in b, or nil if b is empty. It reads one page per level.
func (p *File) LastKey(b Bucket) ([]byte, error) {
	number := b.Root
	for depth := 0; ; depth++ {
		pg, err := p.bucketPage(b, number, depth)
		if err != nil {
			return nil, err
		}
		if pg.Count == 0 {
			return nil, nil
		}
		if pg.flags == leafPage {
			_, key, _, ok := pg.Leaf(pg.Count - 1)
			if !ok {
				return nil, NewDefect(p.Offset(Location{Page: pg.Number}), "the last element extends past the end of its page")
			}
			return bytes.Clone(key), nil
		}
		_, child, ok := pg.branch(pg.Count - 1)
		if !ok {
			return nil, NewDefect(p.Offset(Location{Page: pg.Number}), "the last element extends past the end of its page")
		}
		number = child
	}
}

// treeWalk traverses one tree in key order and checks what bbolt's tx.Check does: page IDs, page
// types, that no page is used twice, and the order of keys within a page and relative to its
// parent.
type treeWalk struct {
	file  *File
	ctx   context.Context
	visit func(at Location, flags uint32, key, value []byte) error
	// from, if not nil, skips the subtrees that end before this key.
	from []byte
}

func (w *treeWalk) walkBucket(b Bucket) error {
	if b.Root == 0 {
		pg, err := w.file.Inline(b)
		if err != nil {
			return w.reportDefect(err)
		}
		return w.walkLeaf(pg, nil, nil)
	}
	return w.walkPage(b.Root, 0, nil, nil)
}

// reportDefect passes a defect to the file's OnDefect function and returns nil. If there is no such function, or
// err is not a defect, it returns err.
func (w *treeWalk) reportDefect(err error) error {
	var d *Defect
	if errors.As(err, &d) && w.file.OnDefect != nil {
		w.file.OnDefect(d)
		return nil
	}
	return err
}

// walkPage visits the subtree at page number, whose keys must be in [low, high).
func (w *treeWalk) walkPage(number uint64, depth int, low, high []byte) error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	pg, err := w.file.Page(number, depth)
	if err != nil {
		return w.reportDefect(err)
	}
	if pg.flags == leafPage {
		return w.walkLeaf(pg, low, high)
	}
	for i := range pg.Count {
		child, key, next, ok := pg.Child(i, low, high)
		if !ok {
			err := NewDefect(w.file.Offset(Location{Page: number}), "page %d: branch key %d is out of order or out of bounds", number, i)
			if err := w.reportDefect(err); err != nil {
				return err
			}
			continue
		}
		if w.from != nil && next != nil && bytes.Compare(next, w.from) <= 0 {
			continue
		}
		if err := w.walkPage(child, depth+1, key, next); err != nil {
			return err
		}
	}
	return nil
}

// walkLeaf visits the elements of a leaf, whose keys must be ascending and in [low, high).
func (w *treeWalk) walkLeaf(pg Page, low, high []byte) error {
	var previousKey []byte
	for i := range pg.Count {
		flags, key, value, ok := pg.Leaf(i)
		var err error
		if !ok || !between(key, low, high) || (i > 0 && bytes.Compare(previousKey, key) >= 0) {
			err = NewDefect(w.file.Offset(Location{Page: pg.Number}), "page %d: key %d is out of order or out of bounds", pg.Number, i)
		} else {
			previousKey = key
			err = w.visit(Location{pg.Number, i}, flags, key, value)
		}
		if err != nil {
			if err := w.reportDefect(err); err != nil {
				return err
			}
		}
	}
	return nil
}

// between reports whether key is in [low, high). A nil bound is unlimited.
func between(key, low, high []byte) bool {
	return (low == nil || bytes.Compare(key, low) >= 0) && (high == nil || bytes.Compare(key, high) < 0)
}
