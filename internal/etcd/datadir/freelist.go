package datadir

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// freeList is the list of free pages that a db stores. An etcd on Linux stores
// none and finds them when it starts; but one that is there is believed, by etcd
// too, so a wrong one makes it overwrite what is in use, or panic.
type freeList struct {
	stored bool
	at     int64 // where it lies
	// free has a bit for each page that is listed.
	free    []uint64
	defects []*defect
}

func (l *freeList) bad(off int64, format string, args ...any) {
	if len(l.defects) < maxDefects {
		l.defects = append(l.defects, &defect{off, fmt.Sprintf(format, args...)})
	}
}

// freeList reads the list and marks the pages in which it lies.
func (p *pageFile) freeList() *freeList {
	n := p.meta.freelist
	l := &freeList{stored: n != noFreelist, at: int64(n) * int64(p.meta.pageSize)}
	if !l.stored {
		return l
	}
	if n < 2 || n >= p.meta.end {
		l.bad(0, "the list of free pages ought to be page %d, which is outside the db", n)
		return l
	}
	buf, err := p.read(l.at, p.meta.pageSize, 0)
	if err != nil {
		l.bad(l.at, "the list of free pages cannot be read")
		return l
	}
	id, flags, count, overflow := pageHeader(buf)
	if id != n || flags != freelistPage || n+uint64(overflow) >= p.meta.end {
		l.bad(l.at, "page %d ought to be the list of free pages and is not", n)
		return l
	}
	if err := p.mark(page{number: n, flags: flags, count: count, overflow: overflow}); err != nil {
		l.bad(l.at, "%v", err)
		return l
	}
	if buf, err = p.read(l.at, p.meta.pageSize*(1+int(overflow)), 0); err != nil {
		l.bad(l.at, "the list of free pages cannot be read")
		return l
	}
	l.take(buf[pageHeaderSize:], count, p.meta.end)
	return l
}

// take reads the numbers; where there are many, the first is their count (bbolt
// internal/common/page.go, FreelistPageIds). end is the first page that does not
// exist.
func (l *freeList) take(list []byte, count int, end uint64) {
	ne := binary.NativeEndian
	n := uint64(count)
	if count == 0xffff && len(list) >= 8 {
		n, list = ne.Uint64(list), list[8:]
	}
	if n > uint64(len(list)/8) {
		l.bad(l.at, "the list of free pages claims %d pages, more than it has room for", n)
		return
	}
	l.free = make([]uint64, end/64+1)
	for i := range n {
		id := ne.Uint64(list[8*i:])
		switch {
		case id < 2 || id >= end:
			l.bad(l.at, "the list of free pages names page %d, which is outside the db", id)
		case l.free[id/64]&(1<<(id%64)) != 0:
			l.bad(l.at, "the list of free pages names page %d twice", id)
		default:
			l.free[id/64] |= 1 << (id % 64)
		}
	}
}

// judge holds the list against the pages that a walk through the whole db has
// marked as used. whole says that the walk met no damage; otherwise it cannot be
// told which pages nothing uses.
func (l *freeList) judge(p *pageFile, whole bool) {
	if l.free == nil {
		return
	}
	lost, first := 0, uint64(0)
	for i, used := range p.seen {
		for both := used & l.free[i]; both != 0; both &= both - 1 {
			n := uint64(i*64 + bits.TrailingZeros64(both))
			l.bad(int64(n)*int64(p.meta.pageSize), "page %d is in use and in the list of free pages", n)
		}
		neither := ^(used | l.free[i])
		if over := int64(i*64+64) - int64(p.meta.end); over > 0 {
			neither = neither << over >> over
		}
		if neither != 0 && lost == 0 {
			first = uint64(i*64 + bits.TrailingZeros64(neither))
		}
		lost += bits.OnesCount64(neither)
	}
	if whole && lost > 0 {
		l.bad(int64(first)*int64(p.meta.pageSize), "%d pages, the first of them page %d, are neither in use nor in the list of free pages", lost, first)
	}
}

// freeDamage tells what is wrong with the list of free pages.
func (c checked) freeDamage(path string) []cluster.Damage {
	var damage []cluster.Damage
	for _, d := range c.free {
		damage = append(damage, cluster.Damage{Kind: cluster.DamageFreeList, File: path, Offset: d.offset,
			What: d.what + ": an etcd that writes to this file destroys it; what Salvor restores from it is sound"})
	}
	return damage
}
