package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/bits"
)

// page is a bbolt page including its overflow pages, or the inline page of a small bucket. For an
// inline page, number is that of the containing page.
type page struct {
	number   uint64
	flags    uint16
	count    int
	overflow uint32
	data     []byte
}

// pageHeader parses the header of a page: its ID, type, element count and number of overflow pages.
func pageHeader(b []byte) (id uint64, flags uint16, count int, overflow uint32) {
	ne := binary.NativeEndian
	return ne.Uint64(b), ne.Uint16(b[8:]), int(ne.Uint16(b[10:])), ne.Uint32(b[12:])
}

// page reads page n into the buffer for the given tree depth and validates its header.
func (p *pageFile) page(n uint64, depth int) (page, error) {
	size := p.meta.pageSize
	off := int64(n) * int64(size)
	if n < 2 || n >= p.meta.end {
		return page{}, newDefect(off, "page %d is outside the db (pages 2 to %d)", n, p.meta.end-1)
	}
	if depth > maxDepth {
		return page{}, newDefect(off, "page %d exceeds the maximum tree depth", n)
	}
	buf, err := p.read(off, size, depth)
	if err != nil {
		return page{}, err
	}
	id, flags, count, overflow := pageHeader(buf)
	if id != n {
		return page{}, newDefect(off, "page %d has ID %d in its header", n, id)
	}
	if n+uint64(overflow) >= p.meta.end {
		return page{}, newDefect(off, "page %d has %d overflow pages, which extend past the end of the db", n, overflow)
	}
	if overflow > 0 {
		if buf, err = p.read(off, size*(1+int(overflow)), depth); err != nil {
			return page{}, err
		}
	}
	pg := page{n, flags, count, overflow, buf}
	if (flags != branchPage && flags != leafPage) || pageHeaderSize+count*elementSize > len(buf) {
		return page{}, newDefect(off, "page %d is not a valid branch or leaf (flags %#x, count %d)", n, flags, count)
	}
	return pg, p.mark(pg)
}

func (p *pageFile) read(off int64, size, depth int) ([]byte, error) {
	if cap(p.bufs[depth]) < size {
		p.bufs[depth] = make([]byte, size)
	}
	buf := p.bufs[depth][:size]
	if p.ReadAhead && p.window.read(p.f, buf, off) {
		return buf, nil
	}
	if _, err := p.f.ReadAt(buf, off); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, newDefect(off, "the file ends inside this page")
		}
		return nil, newDefect(off, "cannot read: %v", err)
	}
	return buf, nil
}

// TrackPages starts a full walk. Until StopTracking, reading a page for the second time is a defect.
func (p *pageFile) TrackPages() {
	p.seen = make([]uint64, p.meta.end/64+1)
	p.seen[0] |= 3 // the meta pages
}

// StopTracking ends a full walk, clears OnDefect, and returns the number of pages in use.
func (p *pageFile) StopTracking() (used int64) {
	for _, word := range p.seen {
		used += int64(bits.OnesCount64(word))
	}
	p.seen, p.report = nil, nil
	return used
}

// mark records pg's pages as used during a full walk, and fails if one already is.
func (p *pageFile) mark(pg page) error {
	if p.seen == nil {
		return nil
	}
	for n := pg.number; n <= pg.number+uint64(pg.overflow); n++ {
		if p.seen[n/64]&(1<<(n%64)) != 0 {
			return newDefect(int64(n)*int64(p.meta.pageSize), "page %d is used twice", n)
		}
		p.seen[n/64] |= 1 << (n % 64)
	}
	return nil
}

// inline returns the page stored inside an inline bucket's value.
func (p *pageFile) inline(b bucket) (page, error) {
	off := int64(b.parent) * int64(p.meta.pageSize)
	if len(b.inline) < pageHeaderSize {
		return page{}, newDefect(off, "an inline bucket is shorter than a page header")
	}
	_, flags, count, _ := pageHeader(b.inline)
	if flags != leafPage || pageHeaderSize+count*elementSize > len(b.inline) {
		return page{}, newDefect(off, "an inline bucket is not a valid leaf (flags %#x, count %d)", flags, count)
	}
	return page{number: b.parent, flags: flags, count: count, data: b.inline}, nil
}

// IsLeaf reports whether pg is a leaf rather than a branch.
func (pg page) IsLeaf() bool { return pg.flags == leafPage }

// leaf returns element i of a leaf page. ok is false if the element extends past the page.
func (pg page) leaf(i int) (flags uint32, key, value []byte, ok bool) {
	ne := binary.NativeEndian
	at := pageHeaderSize + i*elementSize
	if i < 0 || at+elementSize > len(pg.data) {
		return 0, nil, nil, false
	}
	e := pg.data[at:]
	from := uint64(at) + uint64(ne.Uint32(e[4:]))
	mid := from + uint64(ne.Uint32(e[8:]))
	to := mid + uint64(ne.Uint32(e[12:]))
	if to > uint64(len(pg.data)) {
		return 0, nil, nil, false
	}
	return ne.Uint32(e), pg.data[from:mid:mid], pg.data[mid:to:to], true
}

// hasZeroSector reports whether the first n bytes of a valid leaf element, key then value,
// overlap a sector that is all zeros.
func (pg page) hasZeroSector(i, n int) bool {
	const sector = 512
	at := pageHeaderSize + i*elementSize
	from := at + int(binary.NativeEndian.Uint32(pg.data[at+4:]))
	for start := from - from%sector; start < from+n; start += sector {
		if len(bytes.TrimLeft(pg.data[start:min(start+sector, len(pg.data))], "\x00")) == 0 {
			return true
		}
	}
	return false
}

// branch returns element i of a branch page. ok is false if the element extends past the page.
func (pg page) branch(i int) (key []byte, child uint64, ok bool) {
	ne := binary.NativeEndian
	at := pageHeaderSize + i*elementSize
	e := pg.data[at:]
	from := uint64(at) + uint64(ne.Uint32(e))
	to := from + uint64(ne.Uint32(e[4:]))
	if to > uint64(len(pg.data)) {
		return nil, 0, false
	}
	return pg.data[from:to:to], ne.Uint64(e[8:]), true
}

// Child returns child i of a branch page whose keys must be in [low, high), and the bounds of that
// child's keys. ok is false if the element is out of order or out of bounds.
func (pg page) Child(i int, low, high []byte) (number uint64, from, to []byte, ok bool) {
	from, number, ok = pg.branch(i)
	to = high
	if ok && i+1 < pg.count {
		to, _, ok = pg.branch(i + 1)
	}
	return number, from, to, ok && between(from, low, to)
}
