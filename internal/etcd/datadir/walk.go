package datadir

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
)

// bucket is the start of a bucket's tree: either a root page or, for a small bucket, an inline page
// that is stored within page parent.
type bucket struct {
	root   uint64
	inline []byte
	parent uint64
}

// location identifies an element by its page number and its index in that page.
type location struct {
	page  uint64
	index int
}

// visitor is called for each element of a bucket in key order. key and value are valid only during the
// call. Returning a *defect reports the element as damaged.
type visitor func(at location, key, value []byte) error

// root returns the root bucket, which lists all other buckets.
func (p *pageFile) root() bucket { return bucket{root: p.meta.root} }

// asBucket parses the value of an element that has the bucket flag.
func asBucket(value []byte, around uint64) (bucket, bool) {
	if len(value) < bucketHeader {
		return bucket{}, false
	}
	b := bucket{root: binary.NativeEndian.Uint64(value), parent: around}
	if b.root == 0 {
		b.inline = bytes.Clone(value[bucketHeader:])
	}
	return b, true
}

// buckets lists the buckets of the db.
func (p *pageFile) buckets(ctx context.Context) (map[string]bucket, error) {
	all := map[string]bucket{}
	w := treeWalk{p: p, ctx: ctx, element: func(at location, flags uint32, key, value []byte) error {
		b, ok := asBucket(value, at.page)
		if flags&bucketFlag == 0 || !ok {
			return newDefect(p.offset(at), "root entry %q is not a bucket", key)
		}
		all[string(key)] = b
		return nil
	}}
	return all, w.bucket(p.root())
}

// each visits every element of b.
func (p *pageFile) each(ctx context.Context, b bucket, visit visitor) error {
	return p.eachFrom(ctx, b, nil, visit)
}

// ReadAll reads a small bucket into memory. After an error, it returns the elements read so far.
func (p *pageFile) ReadAll(ctx context.Context, b bucket) (map[string][]byte, error) {
	m := map[string][]byte{}
	return m, p.each(ctx, b, func(_ location, key, value []byte) error {
		m[string(key)] = append([]byte(nil), value...)
		return nil
	})
}

// eachFrom visits the elements of b starting at the leaf that contains from, so it may also visit some
// earlier keys.
func (p *pageFile) eachFrom(ctx context.Context, b bucket, from []byte, visit visitor) error {
	w := treeWalk{p: p, ctx: ctx, from: from, element: func(at location, flags uint32, key, value []byte) error {
		if flags&bucketFlag != 0 {
			return newDefect(p.offset(at), "unexpected nested bucket %q", key)
		}
		return visit(at, key, value)
	}}
	return w.bucket(b)
}

func (p *pageFile) offset(at location) int64 { return int64(at.page) * int64(p.meta.pageSize) }

// at reads the element at a known location.
func (p *pageFile) at(b bucket, at location) (key, value []byte, err error) {
	pg, err := p.inlineOr(b, at.page, 0)
	if err != nil {
		return nil, nil, err
	}
	_, key, value, ok := pg.leaf(at.index)
	if !ok || pg.flags != leafPage {
		return nil, nil, newDefect(p.offset(at), "element %d no longer exists", at.index)
	}
	return key, value, nil
}

// ReadLeaf reads a leaf of b into *buf, which it grows if necessary. The page stays valid during later reads.
func (p *pageFile) ReadLeaf(b bucket, number uint64, buf *[]byte) (page, error) {
	p.bufs[0] = *buf
	pg, err := p.inlineOr(b, number, 0)
	*buf, p.bufs[0] = p.bufs[0], nil
	return pg, err
}

// inlineOr returns the inline page of b if it has one, and otherwise the page with the given number.
func (p *pageFile) inlineOr(b bucket, number uint64, depth int) (page, error) {
	if b.root == 0 {
		return p.inline(b)
	}
	return p.page(number, depth)
}

// lastKey returns the greatest key in b, or nil if b is empty. It reads one page per level.
func (p *pageFile) lastKey(b bucket) ([]byte, error) {
	number := b.root
	for depth := 0; ; depth++ {
		pg, err := p.inlineOr(b, number, depth)
		if err != nil {
			return nil, err
		}
		if pg.count == 0 {
			return nil, nil
		}
		if pg.flags == leafPage {
			_, key, _, ok := pg.leaf(pg.count - 1)
			if !ok {
				return nil, newDefect(p.offset(location{page: pg.number}), "the last element extends past the end of its page")
			}
			return bytes.Clone(key), nil
		}
		_, child, ok := pg.branch(pg.count - 1)
		if !ok {
			return nil, newDefect(p.offset(location{page: pg.number}), "the last element extends past the end of its page")
		}
		number = child
	}
}

// treeWalk traverses one tree in key order and checks what bbolt's tx.Check does: page IDs, page
// types, that no page is used twice, and the order of keys within a page and relative to its
// parent.
type treeWalk struct {
	p       *pageFile
	ctx     context.Context
	element func(at location, flags uint32, key, value []byte) error
	// from, if not nil, skips the subtrees that end before this key.
	from []byte
}

func (w *treeWalk) bucket(b bucket) error {
	if b.root == 0 {
		pg, err := w.p.inline(b)
		if err != nil {
			return w.fail(err)
		}
		return w.leaf(pg, nil, nil)
	}
	return w.page(b.root, 0, nil, nil)
}

// fail passes a defect to the file's report function and returns nil. If there is no such function, or
// err is not a defect, it returns err.
func (w *treeWalk) fail(err error) error {
	var d *defect
	if errors.As(err, &d) && w.p.report != nil {
		w.p.report(d)
		return nil
	}
	return err
}

// page visits the subtree at page number, whose keys must be in [low, high).
func (w *treeWalk) page(number uint64, depth int, low, high []byte) error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	pg, err := w.p.page(number, depth)
	if err != nil {
		return w.fail(err)
	}
	if pg.flags == leafPage {
		return w.leaf(pg, low, high)
	}
	for i := range pg.count {
		child, key, next, ok := pg.Child(i, low, high)
		if !ok {
			err := newDefect(w.p.offset(location{page: number}), "page %d: branch key %d is out of order or out of bounds", number, i)
			if err := w.fail(err); err != nil {
				return err
			}
			continue
		}
		if w.from != nil && next != nil && bytes.Compare(next, w.from) <= 0 {
			continue
		}
		if err := w.page(child, depth+1, key, next); err != nil {
			return err
		}
	}
	return nil
}

func (w *treeWalk) leaf(pg page, low, high []byte) error {
	var before []byte
	for i := range pg.count {
		flags, key, value, ok := pg.leaf(i)
		var err error
		if !ok || !between(key, low, high) || (i > 0 && bytes.Compare(before, key) >= 0) {
			err = newDefect(w.p.offset(location{page: pg.number}), "page %d: key %d is out of order or out of bounds", pg.number, i)
		} else {
			before = key
			err = w.element(location{pg.number, i}, flags, key, value)
		}
		if err != nil {
			if err := w.fail(err); err != nil {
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
