// Package archive recognizes by content how a file is compressed, archived or encrypted, and streams the
// files in it. It also suggests the command that extracts a file.
//
// It writes nothing. A format without a built-in decompressor can be read only if its program is installed.
package archive

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// HeadSize is how much of a file a visitor can peek at.
const HeadSize = 64<<10 + 512

// maxDepth is how many formats can be nested.
const maxDepth = 4

// File describes a file inside a compressed file or an archive.
type File struct {
	// Name is its path in an archive, after that of any nested archive. It is relative and has no "..".
	// It is empty for a single compressed file.
	Name string
	// Modified is its modification time, or zero if the container does not record one.
	Modified time.Time
	// Size is the size that its archive declares, or 0 if that is unknown.
	Size int64
	// In lists the formats that contain it, outermost first, such as gzip, tar.
	In []string
	// HasSiblings is set if one of those may contain other files.
	HasSiblings bool
}

// Problem is a part of the content that could not be read.
type Problem struct {
	// Name is as in File. It is empty for the outermost file.
	Name string
	// Err can be a *CorruptError or an *EncryptedError.
	Err error
}

// Walker visits the files inside a compressed file or an archive, including nested ones.
type Walker struct {
	// MaxBytes limits the decompressed bytes, and MaxFiles the entries of archives.
	MaxBytes int64
	MaxFiles int
	// Visit is called for each plain file. An error from it ends the walk. It need not return an error from
	// reading r, which becomes a Problem. r and what it has peeked at are valid only until it returns.
	Visit func(f File, r *bufio.Reader) error
	// Spool stores a zip archive that is nested or piped, because that format needs random access. If it is
	// nil, such an archive counts as too large. The walk closes the file.
	Spool func(r io.Reader) (*os.File, error)
}

// Result describes a walk.
type Result struct {
	// Kind is the outermost format, or "" for a plain file.
	Kind     string
	Problems []Problem
	// Bytes is how much was decompressed.
	Bytes int64
}

type walk struct {
	Walker
	Result
	ctx   context.Context
	files int
	// spare is a buffer that nothing reads any more. Allocating one costs more than reading a small entry.
	spare *bufio.Reader
}

// Walk reads r from its start. Plain content is visited as it is. An error means that the walk ended early:
// it was cancelled or exceeded a limit, r could not be read, or a callback failed.
func (walker Walker) Walk(ctx context.Context, r io.Reader) (Result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	w := &walk{Walker: walker, ctx: ctx}
	source := sourceReader{r, stop}
	buffered := bufio.NewReaderSize(source, HeadSize)
	head, _ := buffered.Peek(HeadSize)
	w.Kind = Kind(head)
	var err error
	switch file, size := regularFile(r); {
	case file != nil && w.Kind == "zip":
		err = w.walkZip(file, size, File{In: []string{"zip"}})
	case file != nil && w.Kind == "tar": // tar can seek past the content that is not read
		err = w.walkTar(newBufferedFile(io.NewSectionReader(file, 0, size)), File{In: []string{"tar"}})
	default:
		err = w.inspect(buffered, File{})
	}
	if errors.Is(err, ErrStop) {
		return w.Result, nil
	}
	return w.Result, cmp.Or(context.Cause(ctx), err)
}

// regularFile returns nil unless r is a regular file.
func regularFile(r io.Reader) (*os.File, int64) {
	if f, ok := r.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return f, info.Size()
		}
	}
	return nil, 0
}

// sourceReader ends the walk if reading fails, because that says nothing about the content.
type sourceReader struct {
	r    io.Reader
	stop context.CancelCauseFunc
}

func (s sourceReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err != nil && !isEnd(err) {
		s.stop(err)
	}
	return n, err
}

// content is the output of a format's reader. It remembers the first error.
type content struct {
	w      *walk
	format string
	r      io.Reader
	err    error
}

func (c *content) Read(p []byte) (n int, err error) {
	if c.err = cmp.Or(c.err, c.w.ctx.Err()); c.err != nil {
		return 0, c.err
	}
	n, c.err = c.r.Read(p)
	if c.err != nil && !isEnd(c.err) {
		c.err = formatError(c.format, c.err)
	}
	return n, c.err
}

// countedReader counts decompressed bytes, and fails at the limit.
type countedReader struct {
	w *walk
	r io.Reader
}

func (c countedReader) Read(p []byte) (int, error) {
	left := c.w.MaxBytes - c.w.Bytes
	if left <= 0 {
		return 0, ErrTooLarge
	}
	n, err := c.r.Read(p[:min(int64(len(p)), left)])
	c.w.Bytes += int64(n)
	return n, err
}

// skip records a problem. It returns an error only if the walk must end.
func (w *walk) skip(f File, err error) error {
	if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk || w.ctx.Err() != nil || errors.Is(err, ErrTooLarge) {
		return cmp.Or(w.ctx.Err(), err)
	}
	if !slices.ContainsFunc(w.Problems, func(p Problem) bool { return p.Name == f.Name }) {
		w.Problems = append(w.Problems, Problem{f.Name, err})
	}
	return nil
}

// inspect visits the content of r if it is a plain file, and descends into it otherwise.
func (w *walk) inspect(r *bufio.Reader, f File) error {
	head, _ := r.Peek(HeadSize) // the caller reports an error
	k := formatOf(head)
	if k == nil {
		w.spare = r // only after a plain file: a decompressor may read ahead in another goroutine
		return w.Visit(f, r)
	}
	f.In, f.Size = append(slices.Clip(f.In), k.name), 0
	switch {
	case k.encrypted:
		return w.skip(f, &EncryptedError{k.name})
	case len(f.In) > maxDepth:
		return w.skip(f, i18n.Errorf("more than %d formats are nested (%s): extract the outer ones first", maxDepth, strings.Join(f.In, ", ")))
	case k.name == "zip":
		return w.spoolZip(r, f)
	case k.name != "tar":
		return w.decompress(r, f, *k)
	}
	err := w.walkTar(r, f)
	if err == nil {
		_, _ = io.Copy(io.Discard, r) // a compressed stream's checksum comes after the end of the archive
	}
	return err
}

// inspectContent inspects what the reader of a format returns, and records any error from reading it.
func (w *walk) inspectContent(r io.Reader, f File) error {
	c := &content{w: w, format: f.In[len(f.In)-1], r: r}
	buffered := w.spare
	if w.spare = nil; buffered == nil {
		buffered = bufio.NewReaderSize(nil, HeadSize)
	}
	buffered.Reset(c)
	if err := w.inspect(buffered, f); err != nil {
		return err
	}
	if c.err != nil && !isEnd(c.err) {
		return w.skip(f, c.err)
	}
	return nil
}

func (w *walk) decompress(r *bufio.Reader, f File, k format) (err error) {
	var z io.ReadCloser
	if k.decompress == nil {
		z, err = startFilter(w.ctx, r, k)
	} else if z, err = k.decompress(r); err != nil {
		err = formatError(k.name, err)
	}
	if err != nil {
		return w.skip(f, err)
	}
	defer z.Close()
	if header, ok := z.(gzipReader); ok && !header.ModTime.IsZero() {
		f.Modified = header.ModTime
	}
	return w.inspectContent(countedReader{w, z}, f)
}

// entry describes a file in the archive f.
func (f File) entry(name string, modified time.Time, size int64, hasSiblings bool) File {
	name = path.Clean("/" + strings.ReplaceAll(name, `\`, "/")) // some Windows programs write backslashes
	name = strings.TrimPrefix(path.Join(f.Name, name), "/")
	return File{Name: name, Modified: modified, Size: size, In: f.In, HasSiblings: f.HasSiblings || hasSiblings}
}

func (w *walk) countFile() error {
	if w.files++; w.files > w.MaxFiles {
		return ErrTooLarge
	}
	return w.ctx.Err()
}

func (w *walk) walkTar(r io.Reader, f File) error {
	in := &endDetector{Reader: r}
	for t := tar.NewReader(in); ; {
		h, err := t.Next()
		if isEnd(err) && in.ranDry { // package tar does not miss the blocks that mark the end
			err = io.ErrUnexpectedEOF
		}
		if isEnd(err) {
			return nil
		}
		if err != nil {
			return w.skip(f, formatError("tar", err))
		}
		if err := w.countFile(); err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeGNUSparse {
			continue
		}
		if err := w.inspectContent(t, f.entry(h.Name, h.ModTime, h.Size, true)); err != nil {
			return err
		}
	}
}

// endDetector notes a read that found nothing left.
type endDetector struct {
	io.Reader
	ranDry bool
}

func (d *endDetector) Read(b []byte) (int, error) {
	n, err := d.Reader.Read(b)
	d.ranDry = d.ranDry || n == 0 && isEnd(err)
	return n, err
}

// Seek lets package tar skip the content that is not read. If it fails, tar reads that content.
func (d *endDetector) Seek(offset int64, whence int) (int64, error) {
	if s, ok := d.Reader.(io.Seeker); ok {
		return s.Seek(offset, whence)
	}
	return 0, errors.ErrUnsupported
}

func (w *walk) spoolZip(r io.Reader, f File) error {
	if w.Spool == nil {
		return ErrTooLarge
	}
	file, err := w.Spool(r)
	if _, corrupt := errors.AsType[*CorruptError](err); corrupt {
		return w.skip(f, err)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	_, size := regularFile(file)
	return w.walkZip(file, size, f)
}

func (w *walk) walkZip(file *os.File, size int64, f File) error {
	z, err := zip.NewReader(file, size)
	if err != nil {
		return w.skip(f, formatError("zip", err))
	}
	for _, e := range z.File {
		if err := w.countFile(); err != nil {
			return err
		}
		if !e.Mode().IsRegular() && e.Mode()&os.ModeNamedPipe == 0 { // the zip program records a pipe's mode
			continue
		}
		size := int64(min(e.UncompressedSize64, math.MaxInt64))
		if err := w.inspectZipEntry(e, f.entry(e.Name, e.Modified, size, len(z.File) > 1)); err != nil {
			return err
		}
	}
	return nil
}

func (w *walk) inspectZipEntry(e *zip.File, f File) error {
	if e.Flags&1 != 0 { // the zip format's encryption flag
		return w.skip(f, &EncryptedError{"zip"})
	}
	r, err := e.Open()
	if err != nil {
		return w.skip(f, formatError("zip", err))
	}
	defer r.Close()
	return w.inspectContent(countedReader{w, r}, f)
}
