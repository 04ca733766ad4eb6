package bolt

import (
	"encoding/binary"
	"slices"
)

// ResumeTree returns a tree that appends to the named bucket, which is b in the db that w extends. Only
// the rightmost page of each level is rewritten; all other pages stay where they are.
func (w *Writer) ResumeTree(name string, p *File, b Bucket) (*Tree, error) {
	t := w.NewTree(name)
	if old := w.buckets[name]; len(old) >= bucketHeader {
		t.sequence = binary.NativeEndian.Uint64(old[8:])
	}
	number := b.Root
	for depth := 0; ; depth++ {
		pg, err := p.bucketPage(b, number, depth)
		if err != nil {
			return nil, err
		}
		if pg.flags == leafPage {
			slices.Reverse(t.levels)
			return t, t.leaf.load(p, pg)
		}
		level := &openBranch{written: depth > 0}
		if number, err = level.load(p, pg); err != nil {
			return nil, err
		}
		t.levels = append(t.levels, level)
	}
}

func (l *openLeaf) load(p *File, pg Page) error {
	for i := range pg.Count {
		flags, k, v, ok := pg.Leaf(i)
		if !ok {
			return NewDefect(p.Offset(Location{Page: pg.Number}), "an element extends past the end of its page")
		}
		l.add(flags, k, v)
	}
	return nil
}

// load copies all children of pg except the last into b, and returns the last one's page number.
func (b *openBranch) load(p *File, pg Page) (last uint64, err error) {
	for i := range pg.Count {
		key, child, ok := pg.branch(i)
		if !ok {
			return 0, NewDefect(p.Offset(Location{Page: pg.Number}), "an element extends past the end of its page")
		}
		if i == pg.Count-1 {
			return child, nil
		}
		b.keys = append(b.keys, key...)
		b.ends = append(b.ends, len(b.keys))
		b.children = append(b.children, child)
	}
	return 0, NewDefect(p.Offset(Location{Page: pg.Number}), "empty branch page")
}

// AppendKey appends a record with an empty value to the named bucket of p, the db that w extends. key
// must be greater than all others. It rewrites the pages on the path to the last record.
func (w *Writer) AppendKey(name string, p *File, key []byte) error {
	old := w.buckets[name]
	b, ok := asBucket(old, 0)
	if !ok {
		return NewDefect(-1, "the \"key\" bucket cannot be read")
	}
	if b.Root == 0 {
		records, err := p.ReadAll(w.ctx, b)
		if err != nil {
			return err
		}
		records[string(key)] = nil
		return w.Put(name, records)
	}
	root, err := appendBelow(w, p, b.Root, 0, key)
	w.buckets[name] = bucketRef(root, binary.NativeEndian.Uint64(old[8:]))
	return err
}

// appendBelow rewrites the rightmost path of the subtree at page number, with the record appended,
// and returns the page number of the new subtree.
func appendBelow(w *Writer, p *File, number uint64, depth int, key []byte) (uint64, error) {
	pg, err := p.Page(number, depth)
	if err != nil {
		return 0, err
	}
	if pg.flags == branchPage {
		last := pg.Count - 1
		_, child, ok := pg.branch(last)
		if !ok {
			return 0, NewDefect(p.Offset(Location{Page: number}), "the last element extends past the end of its page")
		}
		child, err := appendBelow(w, p, child, depth+1, key)
		if err != nil {
			return 0, err
		}
		next, b, err := w.allocPage(branchPage, pg.Count, len(pg.Data))
		if err != nil {
			return 0, err
		}
		copy(b[pageHeaderSize:], pg.Data[pageHeaderSize:])
		binary.NativeEndian.PutUint64(b[pageHeaderSize+last*elementSize+8:], child)
		return next, nil
	}
	var l openLeaf
	if err := l.load(p, pg); err != nil {
		return 0, err
	}
	l.add(0, key, nil)
	next, b, err := w.allocPage(leafPage, len(l.elements), l.size())
	if err != nil {
		return 0, err
	}
	l.writeTo(b)
	return next, nil
}
