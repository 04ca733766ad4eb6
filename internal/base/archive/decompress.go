package archive

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"io"
	"os/exec"
	"time"
	"unicode"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// maxZstdWindow is the zstd program's own limit on the memory of a decompression.
const maxZstdWindow = 128 << 20

// gzipReader reads concatenated gzip members. Like the gzip program, it ignores padding or text after them.
type gzipReader struct {
	*gzip.Reader
	in *bufio.Reader
}

func newGzipReader(r *bufio.Reader) (io.ReadCloser, error) {
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	z.Multistream(false)
	return gzipReader{z, r}, nil
}

func (z gzipReader) Read(p []byte) (int, error) {
	for {
		n, err := z.Reader.Read(p)
		if !errors.Is(err, io.EOF) {
			return n, err
		}
		next, err := z.in.Peek(1)
		if err != nil {
			return n, err
		}
		if next[0] == 0 || next[0] == '\n' || onlyTextRemains(z.in) {
			return n, io.EOF
		}
		err = z.Reset(z.in)
		z.Multistream(false)
		if n > 0 || err != nil {
			return n, err
		}
	}
}

// onlyTextRemains reports whether r ends after some text, such as a message that a job has written to the same
// output. Damaged compressed data never looks like that.
func onlyTextRemains(r *bufio.Reader) bool {
	rest, err := r.Peek(1024)
	return isEnd(err) && bytes.HasSuffix(rest, []byte("\n")) && IsText(rest)
}

// IsText reports whether content has no control characters other than white space.
func IsText(content []byte) bool {
	return !bytes.ContainsFunc(content, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}

func newZlibReader(r *bufio.Reader) (io.ReadCloser, error) { return zlib.NewReader(r) }

func newBzip2Reader(r *bufio.Reader) (io.ReadCloser, error) {
	return io.NopCloser(bzip2.NewReader(r)), nil
}

// xzReader fails if its input ends without a stream footer. The library takes the end of a block for the
// end of the data (The .xz File Format, sections 2.1.2 and 2.2).
type xzReader struct {
	*xz.Reader
	in *tailReader
}

func newXZReader(r *bufio.Reader) (io.ReadCloser, error) {
	in := &tailReader{r: r}
	z, err := xz.NewReader(bufio.NewReaderSize(in, HeadSize))
	return io.NopCloser(xzReader{z, in}), err
}

func (z xzReader) Read(p []byte) (int, error) {
	n, err := z.Reader.Read(p)
	if errors.Is(err, io.EOF) && string(z.in.tail[:]) != "YZ" {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// tailReader remembers the last two bytes before any zero padding.
type tailReader struct {
	r    io.Reader
	tail [2]byte
}

func (t *tailReader) Read(p []byte) (int, error) {
	n, err := t.r.Read(p)
	data := bytes.TrimRight(p[:n], "\x00")
	for _, b := range data[max(0, len(data)-len(t.tail)):] {
		t.tail = [2]byte{t.tail[1], b}
	}
	return n, err
}

func newZstdReader(r *bufio.Reader) (io.ReadCloser, error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow))
	if err != nil {
		return nil, err
	}
	return z.IOReadCloser(), nil
}

// filterReader reads the output of an external decompressor.
type filterReader struct {
	command *exec.Cmd
	out     io.Reader
	cancel  func()
}

// startFilter pipes r through the format's external decompressor.
func startFilter(ctx context.Context, r io.Reader, k format) (io.ReadCloser, error) {
	if len(k.filter) == 0 {
		return nil, i18n.Errorf("cannot inspect the %s format", k.name)
	}
	program, err := exec.LookPath(k.filter[0])
	if err != nil {
		return nil, i18n.Errorf("%s is not installed on this host", k.filter[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	c := exec.CommandContext(ctx, program, k.filter[1:]...)
	c.Stdin, c.WaitDelay = r, time.Second
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		cancel()
		return nil, err
	}
	return filterReader{c, out, cancel}, nil
}

// Read fails at the end of the output if the program did, because that is how it reports damage.
func (f filterReader) Read(p []byte) (int, error) {
	n, err := f.out.Read(p)
	if errors.Is(err, io.EOF) {
		if failed := f.command.Wait(); failed != nil {
			err = failed
		}
	}
	return n, err
}

func (f filterReader) Close() error {
	f.cancel()
	_ = f.command.Wait() // Read has reported any failure
	return nil
}
