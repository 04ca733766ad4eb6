package ssh

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"math"
	"os"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Binary is the executable that runs on the hosts. All hosts share it, so it is hashed and compressed
// only once.
type Binary struct {
	path string
	// compressed counts the bytes that pack has read, so that compressing counts as progress.
	compressed byteCounter

	mu     sync.Mutex
	sha    string
	size   int64
	packed map[string][]byte // the whole binary, compressed, by codec
}

// ThisBinary returns the running executable, even if its file has been replaced since it started.
func ThisBinary() *Binary { return NewBinary("/proc/self/exe") }

// NewBinary returns the executable at path.
func NewBinary(path string) *Binary { return &Binary{path: path} }

// digest returns the hexadecimal SHA-256 and the size in bytes.
func (b *Binary) digest() (sha string, size int64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sha != "" {
		return b.sha, b.size, nil
	}
	b.sha, b.size, err = b.prefixDigest(math.MaxInt64)
	return b.sha, b.size, err
}

// prefixDigest returns the SHA-256 of the first limit bytes, and how many there were.
func (b *Binary) prefixDigest(limit int64) (sha string, size int64, err error) {
	f, err := os.Open(b.path)
	if err != nil {
		return "", 0, i18n.Errorf("read the salvor binary: %w", err)
	}
	defer f.Close()
	h := sha256.New()
	if size, err = io.Copy(h, io.LimitReader(f, limit)); err != nil {
		return "", 0, i18n.Errorf("read the salvor binary: %w", err)
	}
	return hex.EncodeToString(h.Sum(nil)), size, nil
}

// pack returns the binary from the given offset, compressed with codec.
func (b *Binary) pack(codec string, offset int64) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p := b.packed[codec]; p != nil && offset == 0 {
		return p, nil
	}
	f, err := os.Open(b.path)
	if err != nil {
		return nil, i18n.Errorf("read the salvor binary: %w", err)
	}
	defer f.Close()
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return nil, i18n.Errorf("read the salvor binary: %w", err)
	}
	var out bytes.Buffer
	if err := compress(&out, io.TeeReader(f, &b.compressed), codec); err != nil {
		return nil, i18n.Errorf("compress the salvor binary: %w", err)
	}
	if offset == 0 {
		if b.packed == nil {
			b.packed = map[string][]byte{}
		}
		b.packed[codec] = out.Bytes()
	}
	return out.Bytes(), nil
}

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

// The codecs that a host may support.
const (
	codecZstd  = "zstd"
	codecGzip  = "gzip"
	codecPlain = "cat"
)

func compress(out io.Writer, in io.Reader, codec string) error {
	var w io.WriteCloser
	var err error
	switch codec {
	case codecZstd:
		w, err = zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedBetterCompression))
	case codecGzip:
		w = gzip.NewWriter(out)
	case codecPlain:
		_, err = io.Copy(out, in)
		return err
	default:
		err = i18n.Errorf("unknown codec %q", codec)
	}
	if err != nil {
		return err
	}
	if _, err := io.Copy(w, in); err != nil {
		return err
	}
	return w.Close()
}
