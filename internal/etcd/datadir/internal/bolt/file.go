// Package bolt reads and writes the pages of a bbolt file. It knows nothing about what etcd stores there.
//
// A [File] only reads, with pread and bounds checks instead of mmap, so damage is a [Defect] rather than
// a crash. A [Writer] bulk-loads buckets into another file.
package bolt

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

// Meta is one meta page.
type Meta struct {
	PageSize            int
	Root, FreeList, End uint64 // End is the number of pages in the db
	TxID                uint64
}

// Bytes returns the size of the db's pages.
func (m Meta) Bytes() int64 { return int64(m.End) * int64(m.PageSize) }

// parseMeta parses a meta page from the bytes after its header. It returns false if the magic number,
// version, checksum or sizes are invalid.
func parseMeta(b []byte) (Meta, bool) {
	ne := binary.NativeEndian
	if len(b) < metaSize || ne.Uint32(b) != boltMagic || ne.Uint32(b[4:]) != boltVersion {
		return Meta{}, false
	}
	h := fnv.New64a()
	h.Write(b[:56])
	m := Meta{
		PageSize: int(ne.Uint32(b[8:])), Root: ne.Uint64(b[16:]), FreeList: ne.Uint64(b[32:]),
		End: ne.Uint64(b[40:]), TxID: ne.Uint64(b[48:]),
	}
	size := m.PageSize
	sane := size >= 1<<minPageShift && size <= 1<<maxPageShift && size&(size-1) == 0 && m.End < 1<<48
	return m, sane && h.Sum64() == ne.Uint64(b[56:])
}

// NotDBError reports that a file is not a db at all.
type NotDBError struct{ why i18n.Text }

func (e *NotDBError) Error() string { return e.Text().String() }

// Text returns the translatable message.
func (e *NotDBError) Text() i18n.Text { return e.why }

// TruncatedError reports that a db file ends before its last page.
type TruncatedError struct{ Size, want int64 }

func (e *TruncatedError) Error() string { return e.Text().String() }

// Text returns the translatable message.
func (e *TruncatedError) Text() i18n.Text {
	return i18n.Textf("the file is truncated: it has %d {byte|bytes}, but its meta page requires %d", e.Size, e.want)
}

// File reads a bbolt file with pread.
type File struct {
	f    *os.File
	Size int64
	Meta Meta
	// MetaDefects holds the defects of the meta pages.
	MetaDefects []*Defect
	// InUse is true when another process holds bbolt's exclusive lock.
	InUse bool
	// unlocked is true if the lock was released while the file is still being read.
	unlocked bool
	// visited marks the pages that a full walk has visited. It is nil for a partial read.
	visited []uint64
	// OnDefect, if not nil, receives each defect and the walk continues. Otherwise the first defect
	// stops the walk and is returned as its error.
	OnDefect func(*Defect)
	// ReadAhead speeds up reading pages in file order. It may only be set if they do not change.
	ReadAhead bool
	bufs      [maxDepth + 1][]byte
	window    readWindow
	// borrowed is set in a clone, which does not own f.
	borrowed bool
	// stopWarm stops the background reads that Warm started.
	stopWarm func()
}

// Open opens a db and tries to take a shared lock without waiting. If a running etcd holds the
// exclusive lock, it sets InUse instead. An etcd that starts while the shared lock is held waits until
// it is released.
func Open(path string) (*File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	p := &File{f: f}
	if err := p.open(); err != nil {
		_ = f.Close()
		return nil, err
	}
	return p, nil
}

// open checks that the file is a complete db, tries to lock it, and reads its latest meta page.
func (p *File) open() error {
	info, err := p.f.Stat()
	if err != nil {
		return err
	}
	switch {
	case info.IsDir():
		return &NotDBError{i18n.Textf("it is a directory, not a file")}
	case !info.Mode().IsRegular():
		return &NotDBError{i18n.Textf("it is not a regular file")}
	case info.Size() == 0:
		return &NotDBError{i18n.Textf("the file is empty")}
	}
	p.Size = info.Size()
	p.InUse = errors.Is(syscall.Flock(int(p.f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
	if err := p.Reload(); err != nil {
		return err
	}
	if info, err = p.f.Stat(); err == nil {
		p.Size = info.Size() // a running etcd may have grown the file before writing this meta page
	}
	if want := p.Meta.Bytes(); p.Size < want {
		return &TruncatedError{p.Size, want}
	}
	return nil
}

// Close stops any background reads and releases the lock.
func (p *File) Close() {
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
func (p *File) Name() string { return p.f.Name() }

// Clone returns a reader of the same transaction for another goroutine. It is valid until p is closed,
// and must itself be closed if it has read ahead.
func (p *File) Clone() *File {
	return &File{f: p.f, Size: p.Size, Meta: p.Meta, ReadAhead: p.ReadAhead, borrowed: true}
}

// Reload switches to the latest transaction.
func (p *File) Reload() (err error) {
	p.Meta, p.MetaDefects, err = ReadMeta(p.f)
	return err
}

// Locked reports whether p holds the lock that keeps etcd from writing.
func (p *File) Locked() bool { return !p.InUse && !p.unlocked }

// Consistent reports whether everything read since the file was opened belongs to one transaction.
// bbolt writes a transaction only to pages that the last committed one does not use. So the tree of
// transaction T stays intact on disk until T+2 is written, which starts only after the meta page of
// T+1 has been written.
func (p *File) Consistent() bool {
	if !p.InUse {
		return true
	}
	now, _, err := ReadMeta(p.f)
	return err == nil && now.TxID == p.Meta.TxID
}

// Unlock releases the lock, so that etcd can start. Later reads are valid only if etcd has committed
// nothing.
func (p *File) Unlock() {
	p.unlocked = true
	_ = syscall.Flock(int(p.f.Fd()), syscall.LOCK_UN)
}

// Unchanged reports whether a db that is read without a lock has had no commit since it was opened,
// and its meta pages are as valid as they were. If so, everything read from the tree belongs to one
// transaction (see Consistent).
func (p *File) Unchanged() bool {
	if p.Locked() {
		return true
	}
	now, bad, err := ReadMeta(p.f)
	return err == nil && now == p.Meta && len(bad) == len(p.MetaDefects)
}

// ReadMeta returns the latest valid meta page, and the defects of both meta pages.
func ReadMeta(r io.ReaderAt) (Meta, []*Defect, error) {
	m, defects, err := newestMeta(r)
	if err != nil {
		return m, nil, err
	}
	for _, d := range metaHeaderDefects(r, m.PageSize) {
		if !slices.ContainsFunc(defects, func(b *Defect) bool { return b.Offset == d.Offset }) {
			defects = append(defects, d)
		}
	}
	return m, defects, nil
}

// MetaHeaderDefects returns the defects in the headers of the two meta pages.
func (p *File) MetaHeaderDefects() []*Defect { return metaHeaderDefects(p.f, p.Meta.PageSize) }

// metaHeaderDefects returns a defect for each of the first two pages whose header does not identify it as a
// meta page. etcd starts anyway and repairs the header with its next writes, but any tool that checks
// the db with bbolt rejects it (bbolt internal/common/page.go, FastCheck).
func metaHeaderDefects(r io.ReaderAt, pageSize int) []*Defect {
	var bad []*Defect
	for n := range uint64(2) {
		b, off := make([]byte, pageHeaderSize), int64(n)*int64(pageSize)
		if _, err := r.ReadAt(b, off); err != nil {
			continue // reported elsewhere
		}
		if id, flags, _, _ := pageHeader(b); id != n || flags != metaPage {
			bad = append(bad, NewDefect(off, "meta page %d has ID %d and type %#x in its header", n, id, flags))
		}
	}
	return bad
}

// newestMeta returns the latest valid meta page, and a defect if the other one is invalid. If the
// first is invalid, it looks for the second at every possible page size, as bbolt does (db.go,
// getPageSizeFromSecondMeta).
func newestMeta(r io.ReaderAt) (Meta, []*Defect, error) {
	readAt := func(off int64) (Meta, bool) {
		b := make([]byte, pageHeaderSize+metaSize)
		if n, err := r.ReadAt(b, off); n < len(b) || (err != nil && !errors.Is(err, io.EOF)) {
			return Meta{}, false
		}
		return parseMeta(b[pageHeaderSize:])
	}
	first, ok := readAt(0)
	if ok {
		second, ok := readAt(int64(first.PageSize))
		if !ok {
			return first, []*Defect{NewDefect(int64(first.PageSize), "meta page %d is invalid; using the other one", 1)}, nil
		}
		if second.TxID > first.TxID {
			return second, nil, nil
		}
		return first, nil, nil
	}
	for shift := minPageShift; shift <= maxPageShift; shift++ {
		if second, ok := readAt(1 << shift); ok && second.PageSize == 1<<shift {
			return second, []*Defect{NewDefect(0, "meta page %d is invalid; using the other one", 0)}, nil
		}
	}
	return Meta{}, nil, explainNoMeta(r)
}

// explainNoMeta distinguishes a file that was never a db from a db whose meta pages are destroyed.
func explainNoMeta(r io.ReaderAt) error {
	b := make([]byte, 4096)
	n, _ := r.ReadAt(b, 0)
	b = b[:n]
	switch {
	case archive.Kind(b) != "":
		return &NotDBError{i18n.Textf("it is %s data: decompress it first", archive.Kind(b))}
	case isText(b):
		return &NotDBError{i18n.Textf("it is a text file, not an etcd db")}
	case n < pageHeaderSize+metaSize:
		return &NotDBError{i18n.Textf("the file has only %d {byte|bytes}, too few for an etcd db", n)}
	}
	return NewDefect(0, "neither meta page is valid: the file is not an etcd db, or both pages are destroyed")
}

func isText(b []byte) bool {
	for _, c := range b {
		if (c < 0x20 && c != '\n' && c != '\r' && c != '\t') || c == 0x7f {
			return false
		}
	}
	return len(b) > 0
}
