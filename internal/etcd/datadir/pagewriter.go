package datadir

import (
	"context"
	"encoding/binary"
	"hash/fnv"
	"os"

	"github.com/salvor-project/salvor/internal/base/durable"
)

// pageWriter appends consecutive pages to a bbolt file.
type pageWriter struct {
	ctx        context.Context
	f          *os.File
	pageSize   int
	next       uint64 // number of the next page
	buf        []byte
	at         int64 // file offset of buf
	begun      int64 // offset up to which writeback has been started
	onProgress func(n int)
	err        error // set by an appender when a write fails
}

func newPageWriter(ctx context.Context, f *os.File, pageSize int, next uint64, seen func(n int)) *pageWriter {
	at := int64(next) * int64(pageSize)
	return &pageWriter{ctx: ctx, f: f, pageSize: pageSize, next: next, buf: make([]byte, 0, 1<<20), at: at, begun: at, onProgress: seen}
}

// page allocates a page of at least size bytes, with overflow pages as needed. It returns the page
// number and the page's bytes, zeroed after the header and valid until the next call.
func (w *pageWriter) page(flags uint16, count, size int) (uint64, []byte, error) {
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

func (w *pageWriter) flush() error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	if len(w.buf) == 0 {
		return nil
	}
	if _, err := w.f.WriteAt(w.buf, w.at); err != nil {
		return err
	}
	w.at += int64(len(w.buf))
	if w.onProgress != nil {
		w.onProgress(len(w.buf))
	}
	w.buf = w.buf[:0]
	w.begun = durable.StartWriteback(w.f, w.begun, w.at)
	return nil
}

// writeMetas writes both meta pages, so that no older state of the db remains, and truncates the file
// after its last page.
func (w *pageWriter) writeMetas(root, txid uint64) error {
	if err := w.flush(); err != nil {
		return err
	}
	for _, id := range []uint64{txid, txid + 1} {
		b := make([]byte, w.pageSize)
		number := id % 2
		putPageHeader(b, number, metaPage, 0, 0)
		putMeta(b[pageHeaderSize:], boltMeta{pageSize: w.pageSize, root: root, freelist: noFreelist, end: w.next, txid: id})
		if _, err := w.f.WriteAt(b, int64(number)*int64(w.pageSize)); err != nil {
			return err
		}
	}
	return w.f.Truncate(int64(w.next) * int64(w.pageSize))
}

// putMeta is the inverse of parseMeta.
func putMeta(b []byte, m boltMeta) {
	ne := binary.NativeEndian
	ne.PutUint32(b, boltMagic)
	ne.PutUint32(b[4:], boltVersion)
	ne.PutUint32(b[8:], uint32(m.pageSize))
	ne.PutUint64(b[16:], m.root)
	ne.PutUint64(b[32:], m.freelist)
	ne.PutUint64(b[40:], m.end)
	ne.PutUint64(b[48:], m.txid)
	h := fnv.New64a()
	h.Write(b[:56])
	ne.PutUint64(b[56:], h.Sum64())
}
