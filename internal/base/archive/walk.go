// Package archive detects how a file is compressed or archived, inspects the files in it without
// extracting them to disk, and suggests the command that extracts it.
//
// It writes nothing. A format that needs an external tool can be inspected only if that tool is
// installed.
package archive

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// HeadSize is how much of a file the visitor of Walk can peek at.
const HeadSize = 64<<10 + 512

// The limits of one Walk: decompressed bytes, files visited, and nesting depth.
const (
	maxBytes = 256 << 20
	maxFiles = 5000
	maxDepth = 4
)

var (
	// ErrStop can be returned by a visitor to end a Walk early. Walk then returns no error.
	ErrStop = i18n.Errorf("walk stopped")
	// ErrEncrypted means that the content is encrypted and cannot be inspected.
	ErrEncrypted = i18n.Errorf("it is encrypted")
	// errTooLarge means that the content exceeds one of the limits.
	errTooLarge = i18n.Errorf("it is too large to inspect")
)

// File describes a file inside a compressed file or an archive.
type File struct {
	// Name is its path in an archive. It is empty for a single compressed file.
	Name string
	// Modified is its modification time, or zero if the container does not record one.
	Modified time.Time
	// In lists the formats that contain it, outermost first, such as gzip, tar.
	In []string
}

type walk struct {
	ctx       context.Context
	visit     func(f File, r *bufio.Reader) error
	bytesLeft int64
	files     int
	// skipErr is the first error that caused a file to be skipped.
	skipErr error
}

// Kind returns the name of the format that a file's first bytes indicate, or "" for a plain file.
func Kind(head []byte) string {
	if k := formatOf(head); k != nil {
		return k.name
	}
	return ""
}

// Walk calls visit with a reader for each file inside a compressed file or an archive, including
// nested ones. It returns the name of the outermost format. For a plain file it returns "" and does
// not call visit. An error means that some of the content could not be inspected.
func Walk(ctx context.Context, path string, visit func(f File, r *bufio.Reader) error) (kind string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // stops the external decompressors
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	w := &walk{ctx: ctx, visit: visit, bytesLeft: maxBytes}
	r := bufio.NewReaderSize(f, HeadSize)
	head, _ := r.Peek(HeadSize)
	k := formatOf(head)
	if k == nil {
		return "", nil
	}
	switch k.name {
	case "zip":
		err = w.walkZip(f, File{In: []string{"zip"}})
	case "tar": // use the file directly, so that tar can seek past unread content
		if _, err = f.Seek(0, io.SeekStart); err == nil {
			err = w.walkTar(f, File{In: []string{"tar"}}, 0)
		}
	default:
		err = w.inspect(r, File{}, 0)
	}
	switch {
	case errors.Is(err, ErrStop):
		return k.name, nil
	case err == nil:
		err = w.skipErr
	}
	return k.name, err
}

// limitedReader reads from r until the walk is cancelled or reaches its byte limit.
type limitedReader struct {
	w *walk
	r io.Reader
}

func (b limitedReader) Read(p []byte) (int, error) {
	if err := b.w.ctx.Err(); err != nil {
		return 0, err
	}
	if b.w.bytesLeft <= 0 {
		return 0, errTooLarge
	}
	n, err := b.r.Read(p[:min(int64(len(p)), b.w.bytesLeft)])
	b.w.bytesLeft -= int64(n)
	return n, err
}

// inspect visits the content of r if it is a plain file, and descends into it otherwise.
func (w *walk) inspect(r *bufio.Reader, f File, depth int) error {
	head, err := r.Peek(HeadSize)
	if err != nil && !errors.Is(err, io.EOF) && len(head) == 0 {
		return err
	}
	k := formatOf(head)
	if k == nil {
		w.files++
		return w.visit(f, r)
	}
	f.In = append(f.In[:len(f.In):len(f.In)], k.name)
	switch {
	case depth >= maxDepth:
		return errTooLarge
	case k.encrypted:
		return ErrEncrypted
	case k.name == "tar":
		return w.walkTar(r, f, depth)
	case k.name == "gzip":
		z, err := gzip.NewReader(r)
		if err != nil {
			return err
		}
		if f.Modified.IsZero() && !z.ModTime.IsZero() {
			f.Modified = z.ModTime
		}
		return w.inspectDecompressed(z, f, depth)
	case k.name == "bzip2":
		return w.inspectDecompressed(bzip2.NewReader(r), f, depth)
	case k.name == "zstd":
		z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(128<<20))
		if err != nil {
			return err
		}
		defer z.Close()
		return w.inspectDecompressed(z, f, depth)
	}
	return w.decompressExternally(r, f, *k, depth)
}

func (w *walk) inspectDecompressed(r io.Reader, f File, depth int) error {
	return w.inspect(bufio.NewReaderSize(limitedReader{w, r}, HeadSize), f, depth+1)
}

// decompressExternally pipes r through the format's external decompressor and inspects the output.
func (w *walk) decompressExternally(r io.Reader, f File, k format, depth int) error {
	if len(k.filter) == 0 {
		return i18n.Errorf("cannot inspect the %s format", k.name)
	}
	program, err := exec.LookPath(k.filter[0])
	if err != nil {
		return i18n.Errorf("%s is not installed on this host", k.filter[0])
	}
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	c := exec.CommandContext(ctx, program, k.filter[1:]...)
	c.Stdin, c.WaitDelay = r, time.Second
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return err
	}
	defer func() { cancel(); _ = c.Wait() }()
	return w.inspectDecompressed(out, f, depth)
}

// inspectEntry inspects one file of an archive. If that fails, it records the error and lets the walk
// continue with the other files.
func (w *walk) inspectEntry(r io.Reader, f File, depth int) error {
	w.files++
	if w.files > maxFiles {
		return errTooLarge
	}
	err := w.inspect(bufio.NewReaderSize(r, HeadSize), f, depth+1)
	if errors.Is(err, ErrStop) || errors.Is(err, errTooLarge) || w.ctx.Err() != nil {
		return err
	}
	if err != nil && w.skipErr == nil {
		w.skipErr = i18n.Errorf("%s: %w", path.Base(f.Name), err)
	}
	return nil
}

func (w *walk) walkTar(r io.Reader, f File, depth int) error {
	for t := tar.NewReader(r); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Typeflag == tar.TypeReg {
			if err := w.inspectEntry(t, File{h.Name, h.ModTime, f.In}, depth); err != nil {
				return err
			}
		}
	}
}

func (w *walk) walkZip(file *os.File, f File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	z, err := zip.NewReader(file, info.Size())
	if err != nil {
		return err
	}
	for _, e := range z.File {
		if !e.Mode().IsRegular() {
			continue
		}
		if e.Flags&1 != 0 { // the zip format's encryption flag
			return ErrEncrypted
		}
		r, err := e.Open()
		if err != nil {
			return err
		}
		err = w.inspectEntry(limitedReader{w, r}, File{e.Name, e.Modified, f.In}, 0)
		_ = r.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// formatOf returns the format of a file that begins with head, or nil for a plain file.
func formatOf(head []byte) *format {
	for _, k := range formats() {
		if len(head) >= k.offset+len(k.magic) && bytes.Equal(head[k.offset:k.offset+len(k.magic)], []byte(k.magic)) {
			return &k
		}
	}
	return nil
}
