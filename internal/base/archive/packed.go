// Package archive tells how a file is packed, looks at the files in it without
// unpacking it anywhere, and says by which command a person unpacks it.
//
// It writes nothing. What only a program of the machine can unpack is looked into
// where that program is installed, and is not known otherwise.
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

// The bounds of one look: how much is unpacked, how many files of an archive are
// visited, and how often what is packed may be packed again.
const (
	mostBytes = 256 << 20
	mostFiles = 5000
	deepest   = 4
)

var (
	// ErrStop ends a Walk from its visitor; Walk gives nil then.
	ErrStop = i18n.Errorf("enough was seen")
	// ErrSealed is for what is encrypted.
	ErrSealed = i18n.Errorf("it is encrypted")
	// errLong is for what is too long to be looked through.
	errLong = i18n.Errorf("it holds too much to look through")
)

// File is a file in a packed one.
type File struct {
	// Name is its path in an archive; empty for what is packed alone.
	Name string
	// Modified is when it was written, as far as what holds it tells; zero else.
	Modified time.Time
	// In is how it is packed, from the outside to the inside, such as gzip, tar.
	In []string
}

// walk is one look into a packed file.
type walk struct {
	ctx   context.Context
	visit func(f File, r *bufio.Reader) error
	left  int64
	files int
	// unseen is why a part could not be looked into.
	unseen error
}

// Kind names how a file is packed, by its first bytes: empty for a plain one.
func Kind(head []byte) string {
	if k := kindOf(head); k != nil {
		return k.name
	}
	return ""
}

// Walk visits the files in a packed one, the beginning of each, and in those that
// are packed themselves. Kind is how the file itself is packed; it is empty, and
// nothing is visited, when it is plain. The error tells that something in it could
// not be looked into.
func Walk(ctx context.Context, path string, visit func(f File, r *bufio.Reader) error) (kind string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the programs that unpack
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	w := &walk{ctx: ctx, visit: visit, left: mostBytes}
	r := bufio.NewReaderSize(f, HeadSize)
	head, _ := r.Peek(HeadSize)
	k := kindOf(head)
	if k == nil {
		return "", nil
	}
	switch k.name {
	case "zip":
		err = w.zipped(f, File{In: []string{"zip"}})
	case "tar": // what is not looked at is passed over, not read
		if _, err = f.Seek(0, io.SeekStart); err == nil {
			err = w.tarred(f, File{In: []string{"tar"}}, 0)
		}
	default:
		err = w.in(r, File{}, 0)
	}
	switch {
	case errors.Is(err, ErrStop):
		return k.name, nil
	case err == nil:
		err = w.unseen
	}
	return k.name, err
}

// bounded gives what r gives, as long as there is time and the look is not too long.
type bounded struct {
	w *walk
	r io.Reader
}

func (b bounded) Read(p []byte) (int, error) {
	if err := b.w.ctx.Err(); err != nil {
		return 0, err
	}
	if b.w.left <= 0 {
		return 0, errLong
	}
	n, err := b.r.Read(p[:min(int64(len(p)), b.w.left)])
	b.w.left -= int64(n)
	return n, err
}

// in looks at what r holds: a file, or something packed.
func (w *walk) in(r *bufio.Reader, f File, deep int) error {
	head, err := r.Peek(HeadSize)
	if err != nil && !errors.Is(err, io.EOF) && len(head) == 0 {
		return err
	}
	k := kindOf(head)
	if k == nil {
		w.files++
		return w.visit(f, r)
	}
	f.In = append(f.In[:len(f.In):len(f.In)], k.name)
	switch {
	case deep >= deepest:
		return errLong
	case k.sealed:
		return ErrSealed
	case k.name == "tar":
		return w.tarred(r, f, deep)
	case k.name == "gzip":
		z, err := gzip.NewReader(r)
		if err != nil {
			return err
		}
		if f.Modified.IsZero() && !z.ModTime.IsZero() {
			f.Modified = z.ModTime
		}
		return w.next(z, f, deep)
	case k.name == "bzip2":
		return w.next(bzip2.NewReader(r), f, deep)
	case k.name == "zstd":
		z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(128<<20))
		if err != nil {
			return err
		}
		defer z.Close()
		return w.next(z, f, deep)
	}
	return w.byProgram(r, f, *k, deep)
}

func (w *walk) next(r io.Reader, f File, deep int) error {
	return w.in(bufio.NewReaderSize(bounded{w, r}, HeadSize), f, deep+1)
}

func (w *walk) byProgram(r io.Reader, f File, k way, deep int) error {
	if len(k.out) == 0 {
		return i18n.Errorf("%s cannot be looked into", k.name)
	}
	program, err := exec.LookPath(k.out[0])
	if err != nil {
		return i18n.Errorf("%s is not installed here", k.out[0])
	}
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	c := exec.CommandContext(ctx, program, k.out[1:]...)
	c.Stdin, c.WaitDelay = r, time.Second
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return err
	}
	defer func() { cancel(); _ = c.Wait() }()
	return w.next(out, f, deep)
}

// each looks at one file of an archive; what cannot be looked into holds up none of
// the others.
func (w *walk) each(r io.Reader, f File, deep int) error {
	if w.files++; w.files > mostFiles {
		return errLong
	}
	err := w.in(bufio.NewReaderSize(r, HeadSize), f, deep+1)
	if errors.Is(err, ErrStop) || errors.Is(err, errLong) || w.ctx.Err() != nil {
		return err
	}
	if err != nil && w.unseen == nil {
		w.unseen = i18n.Errorf("%s: %w", path.Base(f.Name), err)
	}
	return nil
}

func (w *walk) tarred(r io.Reader, f File, deep int) error {
	for t := tar.NewReader(r); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Typeflag == tar.TypeReg {
			if err := w.each(t, File{h.Name, h.ModTime, f.In}, deep); err != nil {
				return err
			}
		}
	}
}

func (w *walk) zipped(file *os.File, f File) error {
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
		if e.Flags&1 != 0 {
			return ErrSealed
		}
		r, err := e.Open()
		if err != nil {
			return err
		}
		err = w.each(bounded{w, r}, File{e.Name, e.Modified, f.In}, 0)
		_ = r.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// kindOf finds how a file that begins so is packed; nil for a plain one.
func kindOf(head []byte) *way {
	for _, k := range kinds() {
		if len(head) >= k.at+len(k.magic) && bytes.Equal(head[k.at:k.at+len(k.magic)], []byte(k.magic)) {
			return &k
		}
	}
	return nil
}
