package bolt

import (
	"context"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/durable"
)

// Writer writes the buckets of a db page by page. The file is a valid db only after Commit.
type Writer struct {
	ctx          context.Context
	f            *os.File
	pageSize     int
	next         uint64 // number of the next page
	buf          []byte
	offset       int64 // file offset of buf
	writebackEnd int64 // offset up to which writeback has been started
	onProgress   func(n int)
	// buckets holds each bucket's entry in the root bucket.
	buckets map[string][]byte
}

// NewWriter starts an empty db in f. onProgress, if not nil, receives the size of each write.
func NewWriter(ctx context.Context, f *os.File, pageSize int, onProgress func(n int)) *Writer {
	w := newPageWriter(ctx, f, pageSize, 2)
	w.onProgress = onProgress
	return w
}

// Extend continues the db in f, a copy of p's pages. As in any bbolt transaction, the existing pages
// are left alone; new ones are written after them.
func Extend(ctx context.Context, f *os.File, p *File) (*Writer, error) {
	w := newPageWriter(ctx, f, p.Meta.PageSize, p.Meta.End)
	walk := treeWalk{file: p, ctx: ctx, visit: func(_ Location, _ uint32, key, value []byte) error {
		w.buckets[string(key)] = slices.Clone(value)
		return nil
	}}
	return w, walk.walkBucket(p.root())
}

// WriteMetas makes both meta pages of f point to the state m, and truncates f after its last page.
func WriteMetas(ctx context.Context, f *os.File, m Meta) error {
	return newPageWriter(ctx, f, m.PageSize, m.End).writeMetas(m.Root, m.TxID)
}

func newPageWriter(ctx context.Context, f *os.File, pageSize int, next uint64) *Writer {
	at := int64(next) * int64(pageSize)
	return &Writer{ctx: ctx, f: f, pageSize: pageSize, next: next, buf: make([]byte, 0, 1<<20), offset: at, writebackEnd: at, buckets: map[string][]byte{}}
}

// Has reports whether the db has the named bucket.
func (w *Writer) Has(name string) bool { return w.buckets[name] != nil }

// Put replaces the named bucket with records. Like bbolt, it stores a small enough bucket inline in
// the root bucket (bucket.go, inlineable).
func (w *Writer) Put(name string, records map[string][]byte) error {
	keys := slices.Sorted(maps.Keys(records))
	var l openLeaf
	for _, k := range keys {
		l.add(0, []byte(k), records[k])
	}
	if l.size() <= w.pageSize/4 {
		b := make([]byte, bucketHeader+l.size())
		putPageHeader(b[bucketHeader:], 0, leafPage, len(keys), 0)
		l.writeTo(b[bucketHeader:])
		w.buckets[name] = b
		return nil
	}
	t := w.NewTree(name)
	for _, k := range keys {
		if err := t.Add([]byte(k), records[k]); err != nil {
			return err
		}
	}
	return t.Finish()
}

// Copy replaces the named bucket with a copy of b.
func (w *Writer) Copy(name string, p *File, b Bucket) error {
	if b.Root == 0 {
		records, err := p.ReadAll(w.ctx, b)
		if err != nil {
			return err
		}
		return w.Put(name, records)
	}
	t := w.NewTree(name)
	if err := p.Each(w.ctx, b, func(_ Location, key, value []byte) error { return t.Add(key, value) }); err != nil {
		return err
	}
	return t.Finish()
}

// Commit writes the root bucket and both meta pages, with the transaction IDs txid and txid+1. It does
// not sync the file.
func (w *Writer) Commit(txid uint64) error {
	t := &Tree{w: w}
	for _, name := range slices.Sorted(maps.Keys(w.buckets)) {
		if err := t.add(bucketFlag, []byte(name), w.buckets[name]); err != nil {
			return err
		}
	}
	root, err := t.finish()
	if err != nil {
		return err
	}
	return w.writeMetas(root, txid)
}

// allocPage allocates a page of at least size bytes, with overflow pages as needed. It returns the page
// number and the page's bytes, zeroed after the header and valid until the next call.
func (w *Writer) allocPage(flags uint16, count, size int) (uint64, []byte, error) {
	pages := max(1, (size+w.pageSize-1)/w.pageSize)
	bytes := pages * w.pageSize
	if len(w.buf)+bytes > cap(w.buf) {
		if err := w.flush(); err != nil {
			return 0, nil, err
		}
		if bytes > cap(w.buf) {
			w.buf = make([]byte, 0, bytes)
		}
	}
	from := len(w.buf)
	w.buf = w.buf[:from+bytes]
	b := w.buf[from:]
	clear(b)
	number := w.next
	putPageHeader(b, number, flags, count, uint32(pages-1))
	w.next += uint64(pages)
	return number, b, nil
}

func putPageHeader(b []byte, number uint64, flags uint16, count int, overflow uint32) {
	ne := binary.NativeEndian
	ne.PutUint64(b, number)
	ne.PutUint16(b[8:], flags)
	ne.PutUint16(b[10:], uint16(count))
	ne.PutUint32(b[12:], overflow)
}

func (w *Writer) flush() error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	if len(w.buf) == 0 {
		return nil
	}
	if _, err := w.f.WriteAt(w.buf, w.offset); err != nil {
		return err
	}
	w.offset += int64(len(w.buf))
	if w.onProgress != nil {
		w.onProgress(len(w.buf))
	}
	w.buf = w.buf[:0]
	w.writebackEnd = durable.StartWriteback(w.f, w.writebackEnd, w.offset)
	return nil
}

// writeMetas writes both meta pages, so that no older state of the db remains, and truncates the file
// after its last page.
func (w *Writer) writeMetas(root, txid uint64) error {
	if err := w.flush(); err != nil {
		return err
	}
	for _, id := range []uint64{txid, txid + 1} {
		b := make([]byte, w.pageSize)
		number := id % 2
		putPageHeader(b, number, metaPage, 0, 0)
		putMeta(b[pageHeaderSize:], Meta{PageSize: w.pageSize, Root: root, FreeList: noFreelist, End: w.next, TxID: id})
		if _, err := w.f.WriteAt(b, int64(number)*int64(w.pageSize)); err != nil {
			return err
		}
	}
	return w.f.Truncate(int64(w.next) * int64(w.pageSize))
}

// putMeta is the inverse of parseMeta.
func putMeta(b []byte, m Meta) {
	ne := binary.NativeEndian
	ne.PutUint32(b, boltMagic)
	ne.PutUint32(b[4:], boltVersion)
	ne.PutUint32(b[8:], uint32(m.PageSize))
	ne.PutUint64(b[16:], m.Root)
	ne.PutUint64(b[32:], m.FreeList)
	ne.PutUint64(b[40:], m.End)
	ne.PutUint64(b[48:], m.TxID)
	h := fnv.New64a()
	h.Write(b[:56])
	ne.PutUint64(b[56:], h.Sum64())
}
