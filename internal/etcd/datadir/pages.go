package datadir

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"os"
	"slices"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The constants of bbolt's file format (bbolt internal/common/types.go,
// meta.go and page.go).
const (
	boltMagic      = 0xED0CDAED
	boltVersion    = 2
	pageHeaderSize = 16
	metaSize       = 64
	elementSize    = 16
	bucketHeader   = 16
	branchPage     = 0x01
	leafPage       = 0x02
	metaPage       = 0x04
	freelistPage   = 0x10
	bucketFlag     = 0x01
	noFreelist     = ^uint64(0)
	maxDepth       = 64
	minPageShift   = 9
	maxPageShift   = 24
)

// boltMeta is one meta page.
type boltMeta struct {
	pageSize            int
	root, freelist, end uint64 // end is the number of pages in the db
	txid                uint64
}

// Bytes returns the size of the db's pages.
func (m boltMeta) Bytes() int64 { return int64(m.end) * int64(m.pageSize) }

// parseMeta parses a meta page from the bytes after its header. It returns false if the magic number,
// version, checksum or sizes are invalid.
func parseMeta(b []byte) (boltMeta, bool) {
	ne := binary.NativeEndian
	if len(b) < metaSize || ne.Uint32(b) != boltMagic || ne.Uint32(b[4:]) != boltVersion {
		return boltMeta{}, false
	}
	h := fnv.New64a()
	h.Write(b[:56])
	m := boltMeta{
		pageSize: int(ne.Uint32(b[8:])), root: ne.Uint64(b[16:]), freelist: ne.Uint64(b[32:]),
		end: ne.Uint64(b[40:]), txid: ne.Uint64(b[48:]),
	}
	size := m.pageSize
	sane := size >= 1<<minPageShift && size <= 1<<maxPageShift && size&(size-1) == 0 && m.end < 1<<48
	return m, sane && h.Sum64() == ne.Uint64(b[56:])
}

// notDBError reports that a file is not a db at all.
type notDBError struct{ why i18n.Text }

func (e *notDBError) Error() string { return e.Text().String() }

func (e *notDBError) Text() i18n.Text { return e.why }

// truncatedError reports that a db file ends before its last page.
type truncatedError struct{ size, want int64 }

func (e *truncatedError) Error() string { return e.Text().String() }

func (e *truncatedError) Text() i18n.Text {
	return i18n.Textf("the file is truncated: it has %d bytes, but its meta page requires %d", e.size, e.want)
}

// pageFile reads a bbolt file with pread.
type pageFile struct {
	f    *os.File
	size int64
	meta boltMeta
	// metaDefects holds the defects of the meta pages.
	metaDefects []*defect
	// inUse is true when another process holds bbolt's exclusive lock.
	inUse bool
	// unlocked is true if the lock was released while the file is still being read.
	unlocked bool
	// seen marks the pages that a full walk has visited. It is nil for a partial read.
	seen []uint64
	// report, if not nil, receives each defect and the walk continues. Otherwise the first defect
	// stops the walk and is returned as its error.
	report func(*defect)
	// ReadAhead speeds up reading pages in file order. It may only be set if they do not change.
	ReadAhead bool
	bufs      [maxDepth + 1][]byte
	window    readWindow
	// borrowed is set in a clone, which does not own f.
	borrowed bool
	// stopWarm stops the background reads that warm started.
	stopWarm func()
}

// openPages opens a db and tries to take a shared lock without waiting. If a running etcd holds the
// exclusive lock, it sets inUse instead. An etcd that starts while the shared lock is held waits until
// it is released.
func openPages(path string) (*pageFile, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	p := &pageFile{f: f}
	if err := p.open(); err != nil {
		_ = f.Close()
		return nil, err
	}
	return p, nil
}

func (p *pageFile) open() error {
	info, err := p.f.Stat()
	if err != nil {
		return err
	}
	switch {
	case info.IsDir():
		return &notDBError{i18n.Textf("it is a directory, not a file")}
	case !info.Mode().IsRegular():
		return &notDBError{i18n.Textf("it is not a regular file")}
	case info.Size() == 0:
		return &notDBError{i18n.Textf("the file is empty")}
	}
	p.size = info.Size()
	p.inUse = errors.Is(syscall.Flock(int(p.f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
	if err := p.Reload(); err != nil {
		return err
	}
	if info, err = p.f.Stat(); err == nil {
		p.size = info.Size() // a running etcd may have grown the file before writing this meta page
	}
	if want := p.meta.Bytes(); p.size < want {
		return &truncatedError{p.size, want}
	}
	return nil
}

func (p *pageFile) close() {
	if p.stopWarm != nil {
		p.stopWarm()
		p.stopWarm = nil
	}
	p.window.close()
	if !p.borrowed {
		_ = p.f.Close()
	}
}

// Name returns the path of the file.
func (p *pageFile) Name() string { return p.f.Name() }

// Clone returns a reader of the same transaction for another goroutine. It is valid until p is closed,
// and must itself be closed if it has read ahead.
func (p *pageFile) Clone() *pageFile {
	return &pageFile{f: p.f, size: p.size, meta: p.meta, ReadAhead: p.ReadAhead, borrowed: true}
}

// Reload switches to the latest transaction.
func (p *pageFile) Reload() (err error) {
	p.meta, p.metaDefects, err = readMeta(p.f)
	return err
}

// Locked reports whether p holds the lock that keeps etcd from writing.
func (p *pageFile) Locked() bool { return !p.inUse && !p.unlocked }

// consistent reports whether everything read since the file was opened belongs to one transaction.
// bbolt writes a transaction only to pages that the last committed one does not use. So the tree of
// transaction T stays intact on disk until T+2 is written, which starts only after the meta page of
// T+1 has been written.
func (p *pageFile) consistent() bool {
	if !p.inUse {
		return true
	}
	now, _, err := readMeta(p.f)
	return err == nil && now.txid == p.meta.txid
}

// unlock releases the lock, so that etcd can start. Later reads are valid only if etcd has committed
// nothing.
func (p *pageFile) unlock() {
	p.unlocked = true
	_ = syscall.Flock(int(p.f.Fd()), syscall.LOCK_UN)
}

// unchanged reports whether a db that is read without a lock has had no commit since it was opened,
// and its meta pages are as valid as they were. If so, everything read from the tree belongs to one
// transaction (see consistent).
func (p *pageFile) unchanged() bool {
	if p.Locked() {
		return true
	}
	now, bad, err := readMeta(p.f)
	return err == nil && now == p.meta && len(bad) == len(p.metaDefects)
}

// readMeta returns the latest valid meta page, and the defects of both meta pages.
func readMeta(r io.ReaderAt) (boltMeta, []*defect, error) {
	m, bad, err := newestMeta(r)
	if err != nil {
		return m, nil, err
	}
	for _, d := range metaHeaders(r, m.pageSize) {
		if !slices.ContainsFunc(bad, func(b *defect) bool { return b.offset == d.offset }) {
			bad = append(bad, d)
		}
	}
	return m, bad, nil
}

// MetaHeaderDefects returns the defects in the headers of the two meta pages.
func (p *pageFile) MetaHeaderDefects() []*defect { return metaHeaders(p.f, p.meta.pageSize) }

// metaHeaders returns a defect for each of the first two pages whose header does not identify it as a
// meta page. etcd starts anyway and repairs the header with its next writes, but any tool that checks
// the db with bbolt rejects it (bbolt internal/common/page.go, FastCheck).
func metaHeaders(r io.ReaderAt, pageSize int) []*defect {
	var bad []*defect
	for n := range uint64(2) {
		b, off := make([]byte, pageHeaderSize), int64(n)*int64(pageSize)
		if _, err := r.ReadAt(b, off); err != nil {
			continue // reported elsewhere
		}
		if id, flags, _, _ := pageHeader(b); id != n || flags != metaPage {
			bad = append(bad, newDefect(off, "meta page %d has ID %d and type %#x in its header", n, id, flags))
		}
	}
	return bad
}

// newestMeta returns the latest valid meta page, and a defect if the other one is invalid. If the
// first is invalid, it looks for the second at every possible page size, as bbolt does (db.go,
// getPageSizeFromSecondMeta).
func newestMeta(r io.ReaderAt) (boltMeta, []*defect, error) {
	at := func(off int64) (boltMeta, bool) {
		b := make([]byte, pageHeaderSize+metaSize)
		if n, err := r.ReadAt(b, off); n < len(b) || (err != nil && !errors.Is(err, io.EOF)) {
			return boltMeta{}, false
		}
		return parseMeta(b[pageHeaderSize:])
	}
	first, ok := at(0)
	if ok {
		second, ok := at(int64(first.pageSize))
		if !ok {
			return first, []*defect{newDefect(int64(first.pageSize), "meta page %d is invalid; using the other one", 1)}, nil
		}
		if second.txid > first.txid {
			return second, nil, nil
		}
		return first, nil, nil
	}
	for shift := minPageShift; shift <= maxPageShift; shift++ {
		if second, ok := at(1 << shift); ok && second.pageSize == 1<<shift {
			return second, []*defect{newDefect(0, "meta page %d is invalid; using the other one", 0)}, nil
		}
	}
	return boltMeta{}, nil, explainNoMeta(r)
}

// explainNoMeta distinguishes a file that was never a db from a db whose meta pages are destroyed.
func explainNoMeta(r io.ReaderAt) error {
	b := make([]byte, 4096)
	n, _ := r.ReadAt(b, 0)
	b = b[:n]
	switch {
	case archive.Kind(b) != "":
		return &notDBError{i18n.Textf("it is %s data: decompress it first", archive.Kind(b))}
	case isText(b):
		return &notDBError{i18n.Textf("it is a text file, not an etcd db")}
	case n < pageHeaderSize+metaSize:
		return &notDBError{i18n.Textf("the file has only %d bytes, too few for an etcd db", n)}
	}
	return newDefect(0, "neither meta page is valid: the file is not an etcd db, or both pages are destroyed")
}

func isText(b []byte) bool {
	for _, c := range b {
		if (c < 0x20 && c != '\n' && c != '\r' && c != '\t') || c == 0x7f {
			return false
		}
	}
	return len(b) > 0
}
