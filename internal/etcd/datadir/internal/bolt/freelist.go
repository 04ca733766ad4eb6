package bolt

import (
	"encoding/binary"
	"math/bits"
)

// FreeList is the list of free pages stored in a db. On Linux, etcd does not store one and computes
// it at startup. But etcd trusts a stored list, so a wrong one makes it overwrite pages that are in
// use, or panic.
type FreeList struct {
	at int64 // file offset of the list
	// free has one bit set for each listed page.
	free    []uint64
	Defects []*Defect
}

func (l *FreeList) addDefect(off int64, format string, args ...any) {
	if len(l.Defects) < MaxDefects {
		l.Defects = append(l.Defects, NewDefect(off, format, args...))
	}
}

// ReadFreeList reads the freelist and marks the pages that store it as used.
func (p *File) ReadFreeList() *FreeList {
	n := p.Meta.FreeList
	l := &FreeList{at: int64(n) * int64(p.Meta.PageSize)}
	if n == noFreelist {
		return l
	}
	if n < 2 || n >= p.Meta.End {
		l.addDefect(0, "the freelist is at page %d, which is outside the db", n)
		return l
	}
	buf, err := p.read(l.at, p.Meta.PageSize, 0)
	if err != nil {
		l.addDefect(l.at, "the freelist cannot be read")
		return l
	}
	id, flags, count, overflow := pageHeader(buf)
	if id != n || flags != freelistPage || n+uint64(overflow) >= p.Meta.End {
		l.addDefect(l.at, "page %d should be the freelist, but its header is invalid", n)
		return l
	}
	if err := p.markUsed(Page{Number: n, flags: flags, Count: count, Overflow: overflow}); err != nil {
		l.addDefect(l.at, "%v", err)
		return l
	}
	if buf, err = p.read(l.at, p.Meta.PageSize*(1+int(overflow)), 0); err != nil {
		l.addDefect(l.at, "the freelist cannot be read")
		return l
	}
	l.parse(buf[pageHeaderSize:], count, p.Meta.End)
	return l
}

// parse reads the page IDs in list. A count of 0xffff means that the first element holds the real
// count (bbolt internal/common/page.go, FreelistPageIds). end is the number of pages in the db.
func (l *FreeList) parse(list []byte, count int, end uint64) {
	ne := binary.NativeEndian
	n := uint64(count)
	if count == 0xffff && len(list) >= 8 {
		n, list = ne.Uint64(list), list[8:]
	}
	if n > uint64(len(list)/8) {
		l.addDefect(l.at, "the freelist has a count of %d, which exceeds its size", n)
		return
	}
	l.free = make([]uint64, end/64+1)
	for i := range n {
		id := ne.Uint64(list[8*i:])
		switch {
		case id < 2 || id >= end:
			l.addDefect(l.at, "the freelist contains page %d, which is outside the db", id)
		case l.free[id/64]&(1<<(id%64)) != 0:
			l.addDefect(l.at, "the freelist contains page %d twice", id)
		default:
			l.free[id/64] |= 1 << (id % 64)
		}
	}
}

// Verify compares the freelist with the pages that a full walk marked as used. Leaked pages are
// reported only if walkIntact is set, meaning that the walk found no damage; otherwise it may have missed
// pages that are in use.
func (l *FreeList) Verify(p *File, walkIntact bool) {
	if l.free == nil {
		return
	}
	leaked, first := 0, uint64(0)
	for i, used := range p.visited {
		for both := used & l.free[i]; both != 0; both &= both - 1 {
			n := uint64(i*64 + bits.TrailingZeros64(both))
			l.addDefect(int64(n)*int64(p.Meta.PageSize), "page %d is both in use and in the freelist", n)
		}
		neither := ^(used | l.free[i])
		if over := int64(i*64+64) - int64(p.Meta.End); over > 0 {
			neither = neither << over >> over // clear the bits beyond the last page
		}
		if neither != 0 && leaked == 0 {
			first = uint64(i*64 + bits.TrailingZeros64(neither))
		}
		leaked += bits.OnesCount64(neither)
	}
	if walkIntact && leaked > 0 {
		l.addDefect(int64(first)*int64(p.Meta.PageSize), "%d {page|pages}, starting with page %d, {1:is|are} neither in use nor in the freelist", leaked, first)
	}
}
