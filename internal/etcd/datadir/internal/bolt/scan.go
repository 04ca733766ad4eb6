package bolt

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"syscall"
)

// OpenBroken opens a file that has no valid meta page or is truncated. why is the error from
// Open, which is returned if the file is beyond use.
func OpenBroken(path string, why error) (*File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		_ = f.Close()
		return nil, errors.Join(err, why)
	}
	p := &File{f: f, Size: info.Size()}
	p.InUse = errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
	if p.Reload() != nil {
		p.Meta = Meta{}
		if p.Meta.PageSize = guessPageSize(f, p.Size); p.Meta.PageSize == 0 {
			_ = f.Close()
			return nil, why
		}
	}
	p.Meta.End = uint64(p.Size) / uint64(p.Meta.PageSize)
	return p, nil
}

// guessPageSize returns the page size at which the most bytes are in pages whose header has the right
// ID. It returns 0 if there are no such pages at any size.
func guessPageSize(f *os.File, size int64) int {
	best, mostBytes := 0, 0
	for shift := 12; shift <= 16; shift++ {
		validPages, b := 0, make([]byte, pageHeaderSize)
		for i := int64(2); i < 4000 && i<<shift+pageHeaderSize <= size; i++ {
			if _, err := f.ReadAt(b, i<<shift); err != nil {
				break
			}
			if id, flags, _, _ := pageHeader(b); id == uint64(i) && (flags == leafPage || flags == branchPage) {
				validPages++
			}
		}
		if validPages<<shift > mostBytes {
			best, mostBytes = 1<<shift, validPages<<shift
		}
	}
	return best
}

// maxStray limits the size in bytes of a page that is found by scanning rather than through the tree.
// It is far above etcd's request size limit.
const maxStray = 32 << 20

// EachPage calls visit, in file order, for every page that has a valid leaf or branch header.
func (p *File) EachPage(ctx context.Context, visit func(pg Page)) error {
	p.ReadAhead = true
	size := int64(p.Meta.PageSize)
	head := make([]byte, pageHeaderSize)
	for n := uint64(2); n < p.Meta.End; n++ {
		if n%1024 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if !p.window.read(p.f, head, int64(n)*size) {
			if _, err := p.f.ReadAt(head, int64(n)*size); err != nil && !errors.Is(err, io.EOF) {
				continue // unreadable sector
			}
		}
		id, flags, _, overflow := pageHeader(head)
		if id != n || (flags != leafPage && flags != branchPage) || int64(overflow)*size > maxStray {
			continue
		}
		pg, err := p.Page(n, 0)
		if err != nil {
			continue
		}
		visit(pg)
	}
	return nil
}

// ListsBucket reports whether pg is a leaf that lists only buckets, including the named one.
func (pg Page) ListsBucket(name []byte) bool {
	if pg.flags != leafPage || pg.Count == 0 {
		return false
	}
	found := false
	for i := range pg.Count {
		flags, key, _, ok := pg.Leaf(i)
		if !ok || flags&bucketFlag == 0 {
			return false
		}
		found = found || bytes.Equal(key, name)
	}
	return found
}
