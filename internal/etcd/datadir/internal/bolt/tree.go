package bolt

import "encoding/binary"

// maxLeafPages limits the size of a leaf including its overflow pages. With large records, one
// multi-page leaf wastes less space than bbolt's leaves of two records each.
const maxLeafPages = 16

// Tree bulk-loads one bucket's B+tree from records in key order. It fills pages completely and
// writes each as soon as it is full, so it holds only one open page per level.
type Tree struct {
	w        *Writer
	name     string
	sequence uint64 // the bucket's sequence number
	leaf     openLeaf
	// levels are the branches above the leaves, lowest first.
	levels []*openBranch
}

type openLeaf struct {
	elements []leafElement
	data     []byte
}

type leafElement struct {
	flags              uint32
	keySize, valueSize int
}

type openBranch struct {
	keys     []byte
	ends     []int // where each key ends in keys
	children []uint64
	written  bool // a page of this level has already been written
}

// NewTree starts a tree that replaces the named bucket when it is finished.
func (w *Writer) NewTree(name string) *Tree { return &Tree{w: w, name: name} }

// Add appends a record.
func (t *Tree) Add(key, value []byte) error { return t.add(0, key, value) }

// AddFunc is like Add, but avoids a copy: appendValue appends the value, which must have size bytes.
func (t *Tree) AddFunc(key []byte, size int, appendValue func([]byte) []byte) error {
	if err := t.makeRoom(len(key) + size); err != nil {
		return err
	}
	t.leaf.elements = append(t.leaf.elements, leafElement{0, len(key), size})
	t.leaf.data = appendValue(append(t.leaf.data, key...))
	return nil
}

// Finish writes the remaining pages and adds the bucket to the db.
func (t *Tree) Finish() error {
	root, err := t.finish()
	if err == nil {
		t.w.buckets[t.name] = bucketRef(root, t.sequence)
	}
	return err
}

func (t *Tree) add(flags uint32, key, value []byte) error {
	if err := t.makeRoom(len(key) + len(value)); err != nil {
		return err
	}
	t.leaf.add(flags, key, value)
	return nil
}

// makeRoom starts a new leaf if a record of size bytes should not be added to the open one.
func (t *Tree) makeRoom(size int) error {
	if t.leaf.shouldClose(t.w.pageSize, elementSize+size) {
		return t.closeLeaf()
	}
	return nil
}

func (l *openLeaf) add(flags uint32, key, value []byte) {
	l.elements = append(l.elements, leafElement{flags, len(key), len(value)})
	l.data = append(append(l.data, key...), value...)
}

func (l *openLeaf) size() int { return pageHeaderSize + len(l.elements)*elementSize + len(l.data) }

// shouldClose reports whether the leaf should be closed before adding more bytes. That is the case if they
// need another page, and either closing now wastes little space or the leaf would become too large.
func (l *openLeaf) shouldClose(pageSize, more int) bool {
	if len(l.elements) == 0 {
		return false
	}
	size := l.size()
	room := (size + pageSize - 1) / pageSize * pageSize
	if size+more <= room && len(l.elements) < 0xfffe { // a page's element count has 16 bits
		return false
	}
	return room-size <= room/16 || size+more > maxLeafPages*pageSize || len(l.elements) >= 0xfffe
}

// writeTo writes the elements to b, after the page header.
func (l *openLeaf) writeTo(b []byte) {
	ne := binary.NativeEndian
	data := pageHeaderSize + len(l.elements)*elementSize
	copy(b[data:], l.data)
	for i, e := range l.elements {
		at := pageHeaderSize + i*elementSize
		ne.PutUint32(b[at:], e.flags)
		ne.PutUint32(b[at+4:], uint32(data-at))
		ne.PutUint32(b[at+8:], uint32(e.keySize))
		ne.PutUint32(b[at+12:], uint32(e.valueSize))
		data += e.keySize + e.valueSize
	}
}

// closeLeaf writes the open leaf as a page, adds it to the lowest branch, and starts an empty leaf.
func (t *Tree) closeLeaf() error {
	number, b, err := t.w.allocPage(leafPage, len(t.leaf.elements), t.leaf.size())
	if err != nil {
		return err
	}
	t.leaf.writeTo(b)
	var first []byte
	if len(t.leaf.elements) > 0 {
		first = t.leaf.data[:t.leaf.elements[0].keySize]
	}
	err = t.addChild(0, first, number)
	t.leaf.elements, t.leaf.data = t.leaf.elements[:0], t.leaf.data[:0]
	return err
}

func (t *Tree) addChild(level int, key []byte, number uint64) error {
	if level == len(t.levels) {
		t.levels = append(t.levels, &openBranch{})
	}
	b := t.levels[level]
	if b.size()+elementSize+len(key) > t.w.pageSize && len(b.children) > 1 {
		if err := t.closeBranch(level); err != nil {
			return err
		}
	}
	b.keys = append(b.keys, key...)
	b.ends = append(b.ends, len(b.keys))
	b.children = append(b.children, number)
	return nil
}

func (b *openBranch) size() int {
	return pageHeaderSize + len(b.children)*elementSize + len(b.keys)
}

// closeBranch writes a level's open branch as a page, adds it to the level above, and empties it.
func (t *Tree) closeBranch(level int) error {
	b := t.levels[level]
	number, page, err := t.w.allocPage(branchPage, len(b.children), b.size())
	if err != nil {
		return err
	}
	ne := binary.NativeEndian
	data, from := pageHeaderSize+len(b.children)*elementSize, 0
	copy(page[data:], b.keys)
	for i, end := range b.ends {
		at := pageHeaderSize + i*elementSize
		ne.PutUint32(page[at:], uint32(data+from-at))
		ne.PutUint32(page[at+4:], uint32(end-from))
		ne.PutUint64(page[at+8:], b.children[i])
		from = end
	}
	if err := t.addChild(level+1, b.keys[:b.ends[0]], number); err != nil {
		return err
	}
	*b = openBranch{keys: b.keys[:0], ends: b.ends[:0], children: b.children[:0], written: true}
	return nil
}

// finish writes the open pages and returns the root's page number.
func (t *Tree) finish() (uint64, error) {
	if len(t.leaf.elements) > 0 || len(t.levels) == 0 {
		if err := t.closeLeaf(); err != nil {
			return 0, err
		}
	}
	for level := 0; ; level++ {
		b := t.levels[level]
		if len(b.children) == 1 && !b.written {
			return b.children[0], nil
		}
		if len(b.children) > 0 {
			if err := t.closeBranch(level); err != nil {
				return 0, err
			}
		}
	}
}

// bucketRef returns the root entry of a bucket that has its own tree.
func bucketRef(root, sequence uint64) []byte {
	b := make([]byte, bucketHeader)
	binary.NativeEndian.PutUint64(b, root)
	binary.NativeEndian.PutUint64(b[8:], sequence)
	return b
}
