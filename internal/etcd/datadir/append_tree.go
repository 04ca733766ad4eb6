package datadir

import "slices"

// resumeTree returns a treeWriter that appends to an existing bucket. Only the rightmost page of
// each level is rewritten; all other pages stay where they are.
func resumeTree(w *pageWriter, p *pageFile, b bucket) (*treeWriter, error) {
	t := newTreeWriter(w)
	number := b.root
	for depth := 0; ; depth++ {
		pg, err := p.inlineOr(b, number, depth)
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

// load copies the elements of pg into l.
func (l *openLeaf) load(p *pageFile, pg page) error {
	for i := range pg.count {
		flags, k, v, ok := pg.leaf(i)
		if !ok {
			return newDefect(p.offset(location{page: pg.number}), "an element extends past the end of its page")
		}
		l.elements = append(l.elements, leafElement{flags, len(k), len(v)})
		l.data = append(append(l.data, k...), v...)
	}
	return nil
}

// load copies all children of pg except the last into b, and returns the last one's page number.
func (b *openBranch) load(p *pageFile, pg page) (last uint64, err error) {
	for i := range pg.count {
		key, child, ok := pg.branch(i)
		if !ok {
			return 0, newDefect(p.offset(location{page: pg.number}), "an element extends past the end of its page")
		}
		if i == pg.count-1 {
			return child, nil
		}
		b.keys = append(b.keys, key...)
		b.ends = append(b.ends, len(b.keys))
		b.children = append(b.children, child)
	}
	return 0, newDefect(p.offset(location{page: pg.number}), "empty branch page")
}
