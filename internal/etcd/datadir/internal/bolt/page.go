package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/bits"
	"slices"
)

// Page is a bbolt page including its overflow pages, or the inline page of a small bucket. For an
// inline page, Number is that of the containing page.
type Page struct {
	Number   uint64
	flags    uint16
	Count    int
	Overflow uint32
	Data     []byte
}

// pageHeader parses the header of a page: its ID, type, element count and number of overflow pages.
func pageHeader(b []byte) (id uint64, flags uint16, count int, overflow uint32) {
	ne := binary.NativeEndian
	return ne.Uint64(b), ne.Uint16(b[8:]), int(ne.Uint16(b[10:])), ne.Uint32(b[12:])
}

// Page reads page n into the buffer for the given tree depth and validates its header.
func (p *File) Page(n uint64, depth int) (Page, error) {
	pg, err := p.firstPage(n, depth)
	if err == nil && pg.Overflow > 0 {
		pg.Data, err = p.read(p.Offset(Location{Page: n}), p.sizeOf(pg), depth)
	}
	if err != nil {
		return Page{}, err
	}
	return pg, p.markUsed(pg)
}

// sizeOf returns the size of a page with its overflow pages.
func (p *File) sizeOf(pg Page) int { return p.Meta.PageSize * (1 + int(pg.Overflow)) }

// firstPage is like Page, but does not read the overflow pages or mark any as used.
func (p *File) firstPage(n uint64, depth int) (Page, error) {
	size := p.Meta.PageSize
	off := int64(n) * int64(size)
	if n < 2 || n >= p.Meta.End {
		return Page{}, NewDefect(off, "page %d is outside the db (pages 2 to %d)", n, p.Meta.End-1)
	}
	if depth > maxDepth {
		return Page{}, NewDefect(off, "page %d exceeds the maximum tree depth", n)
	}
	buf, err := p.read(off, size, depth)
	if err != nil {
		return Page{}, err
	}
	id, flags, count, overflow := pageHeader(buf)
	if id != n {
		return Page{}, NewDefect(off, "page %d has ID %d in its header", n, id)
	}
	if n+uint64(overflow) >= p.Meta.End {
		return Page{}, NewDefect(off, "page %d has %d overflow {page|pages}, which extend past the end of the db", n, overflow)
	}
	pg := Page{n, flags, count, overflow, buf}
	if (flags != branchPage && flags != leafPage) || pageHeaderSize+count*elementSize > p.sizeOf(pg) {
		return Page{}, NewDefect(off, "page %d is not a valid branch or leaf (flags %#x, count %d)", n, flags, count)
	}
	return pg, nil
}

// element reads one element of a leaf, without the other elements in its overflow pages. If ok is
// false, the caller must read the whole leaf, which also explains any damage.
func (p *File) element(at Location) (key, value []byte, ok bool) {
	pg, err := p.firstPage(at.Page, 0)
	if err != nil || !pg.IsLeaf() {
		return nil, nil, false
	}
	from, mid, to, ok := pg.leafBounds(at.Index)
	if !ok || to > uint64(p.sizeOf(pg)) {
		return nil, nil, false
	}
	if to <= uint64(len(pg.Data)) {
		return pg.Data[from:mid:mid], pg.Data[mid:to:to], true
	}
	b, err := p.read(p.Offset(at)+int64(from), int(to-from), 0)
	if err != nil {
		return nil, nil, false
	}
	return slices.Clip(b[:mid-from]), slices.Clip(b[mid-from:]), true
}

// read returns size bytes at off. They are valid until the next read at the same tree depth.
func (p *File) read(off int64, size, depth int) ([]byte, error) {
	if cap(p.bufs[depth]) < size {
		p.bufs[depth] = make([]byte, size)
	}
	buf := p.bufs[depth][:size]
	if p.ReadAhead && p.window.read(p.f, buf, off) {
		return buf, nil
	}
	if _, err := p.f.ReadAt(buf, off); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, NewDefect(off, "the file ends inside this page")
		}
		return nil, NewDefect(off, "cannot read: %v", err)
	}
	return buf, nil
}

// TrackPages starts a full walk. Until StopTracking, reading a page for the second time is a defect.
func (p *File) TrackPages() {
	p.visited = make([]uint64, p.Meta.End/64+1)
	p.visited[0] |= 3 // the meta pages
}

// StopTracking ends a full walk, clears OnDefect, and returns the number of pages in use.
func (p *File) StopTracking() (used int64) {
	for _, word := range p.visited {
		used += int64(bits.OnesCount64(word))
	}
	p.visited, p.OnDefect = nil, nil
	return used
}

// markUsed records pg's pages as used during a full walk, and fails if one already is.
func (p *File) markUsed(pg Page) error {
	if p.visited == nil {
		return nil
	}
	for n := pg.Number; n <= pg.Number+uint64(pg.Overflow); n++ {
		if p.visited[n/64]&(1<<(n%64)) != 0 {
			return NewDefect(int64(n)*int64(p.Meta.PageSize), "page %d is used twice", n)
		}
		p.visited[n/64] |= 1 << (n % 64)
	}
	return nil
}

// Inline returns the page stored inside an inline bucket's value.
func (p *File) Inline(b Bucket) (Page, error) {
	off := int64(b.Parent) * int64(p.Meta.PageSize)
	if len(b.inline) < pageHeaderSize {
		return Page{}, NewDefect(off, "an inline bucket is shorter than a page header")
	}
	_, flags, count, _ := pageHeader(b.inline)
	if flags != leafPage || pageHeaderSize+count*elementSize > len(b.inline) {
		return Page{}, NewDefect(off, "an inline bucket is not a valid leaf (flags %#x, count %d)", flags, count)
	}
	return Page{Number: b.Parent, flags: flags, Count: count, Data: b.inline}, nil
}

// IsLeaf reports whether pg is a leaf rather than a branch.
func (pg Page) IsLeaf() bool { return pg.flags == leafPage }

// Leaf returns element i of a leaf page. ok is false if the element extends past the page.
func (pg Page) Leaf(i int) (flags uint32, key, value []byte, ok bool) {
	from, mid, to, ok := pg.leafBounds(i)
	if !ok || to > uint64(len(pg.Data)) {
		return 0, nil, nil, false
	}
	return binary.NativeEndian.Uint32(pg.Data[pageHeaderSize+i*elementSize:]), pg.Data[from:mid:mid], pg.Data[mid:to:to], true
}

// leafBounds returns the unchecked offsets in a leaf at which element i's key starts, its value starts
// and its value ends. ok is false if the element's header is not in pg.Data.
func (pg Page) leafBounds(i int) (from, mid, to uint64, ok bool) {
	ne := binary.NativeEndian
	at := pageHeaderSize + i*elementSize
	if i < 0 || at+elementSize > len(pg.Data) {
		return 0, 0, 0, false
	}
	e := pg.Data[at:]
	from = uint64(at) + uint64(ne.Uint32(e[4:]))
	mid = from + uint64(ne.Uint32(e[8:]))
	return from, mid, mid + uint64(ne.Uint32(e[12:])), true
}

// HasZeroSector reports whether the first n bytes of a valid leaf element, key then value,
// overlap a sector that is all zeros.
func (pg Page) HasZeroSector(i, n int) bool {
	const sector = 512
	at := pageHeaderSize + i*elementSize
	from := at + int(binary.NativeEndian.Uint32(pg.Data[at+4:]))
	for start := from - from%sector; start < from+n; start += sector {
		if len(bytes.TrimLeft(pg.Data[start:min(start+sector, len(pg.Data))], "\x00")) == 0 {
			return true
		}
	}
	return false
}

// branch returns element i of a branch page. ok is false if the element extends past the page.
func (pg Page) branch(i int) (key []byte, child uint64, ok bool) {
	ne := binary.NativeEndian
	at := pageHeaderSize + i*elementSize
	e := pg.Data[at:]
	from := uint64(at) + uint64(ne.Uint32(e))
	to := from + uint64(ne.Uint32(e[4:]))
	if to > uint64(len(pg.Data)) {
		return nil, 0, false
	}
	return pg.Data[from:to:to], ne.Uint64(e[8:]), true
}

// Child returns child i of a branch page whose keys must be in [low, high), and the bounds of that
// child's keys. ok is false if the element is out of order or out of bounds.
func (pg Page) Child(i int, low, high []byte) (number uint64, from, to []byte, ok bool) {
	from, number, ok = pg.branch(i)
	to = high
	if ok && i+1 < pg.Count {
		to, _, ok = pg.branch(i + 1)
	}
	return number, from, to, ok && between(from, low, to)
}
