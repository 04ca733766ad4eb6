package datadir

import (
	"encoding/binary"
	"math/bits"
)

// freeList is the list of free pages stored in a db. On Linux, etcd does not store one and computes
// it at startup. But etcd trusts a stored list, so a wrong one makes it overwrite pages that are in
// use, or panic.
type freeList struct {
	at int64 // file offset of the list
	// free has one bit set for each listed page.
	free    []uint64
	defects []*defect
}

func (l *freeList) addDefect(off int64, format string, args ...any) {
	if len(l.defects) < maxDefects {
		l.defects = append(l.defects, newDefect(off, format, args...))
	}
}

// freeList reads the freelist and marks the pages that store it as used.
func (p *pageFile) freeList() *freeList {
	n := p.meta.freelist
	l := &freeList{at: int64(n) * int64(p.meta.pageSize)}
	if n == noFreelist {
		return l
	}
	if n < 2 || n >= p.meta.end {
		l.addDefect(0, "the freelist is at page %d, which is outside the db", n)
		return l
	}
	buf, err := p.read(l.at, p.meta.pageSize, 0)
	if err != nil {
		l.addDefect(l.at, "the freelist cannot be read")
		return l
	}
	id, flags, count, overflow := pageHeader(buf)
	if id != n || flags != freelistPage || n+uint64(overflow) >= p.meta.end {
		l.addDefect(l.at, "page %d should be the freelist, but its header is invalid", n)
		return l
	}
	if err := p.mark(page{number: n, flags: flags, count: count, overflow: overflow}); err != nil {
		l.addDefect(l.at, "%v", err)
		return l
	}
	if buf, err = p.read(l.at, p.meta.pageSize*(1+int(overflow)), 0); err != nil {
		l.addDefect(l.at, "the freelist cannot be read")
		return l
	}
	l.parse(buf[pageHeaderSize:], count, p.meta.end)
	return l
}

// parse reads the page IDs in list. A count of 0xffff means that the first element holds the real
// count (bbolt internal/common/page.go, FreelistPageIds). end is the number of pages in the db.
func (l *freeList) parse(list []byte, count int, end uint64) {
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

// verify compares the freelist with the pages that a full walk marked as used. Leaked pages are
// reported only if whole is set, meaning that the walk found no damage; otherwise it may have missed
// pages that are in use.
func (l *freeList) verify(p *pageFile, whole bool) {
	if l.free == nil {
		return
	}
	leaked, first := 0, uint64(0)
	for i, used := range p.seen {
		for both := used & l.free[i]; both != 0; both &= both - 1 {
			n := uint64(i*64 + bits.TrailingZeros64(both))
			l.addDefect(int64(n)*int64(p.meta.pageSize), "page %d is both in use and in the freelist", n)
		}
		neither := ^(used | l.free[i])
		if over := int64(i*64+64) - int64(p.meta.end); over > 0 {
			neither = neither << over >> over
		}
		if neither != 0 && leaked == 0 {
			first = uint64(i*64 + bits.TrailingZeros64(neither))
		}
		leaked += bits.OnesCount64(neither)
	}
	if whole && leaked > 0 {
		l.addDefect(int64(first)*int64(p.meta.pageSize), "%d pages, starting with page %d, are neither in use nor in the freelist", leaked, first)
	}
}
