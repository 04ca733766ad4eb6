package crypt

import (
	"io"
	"slices"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// FrameSize is the amount of plaintext in each zstd frame of a part, except the last. Each frame can be read by itself.
const FrameSize = 4 << 20

type countingWriter struct {
	dst io.Writer
	n   int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.dst.Write(p)
	c.n += int64(n)
	return n, err
}

// NewReaderAt gives random access to the plaintext of a part that lists its frames. It does not check the digest of the
// plaintext, so sealed must return only verified bytes.
func NewReaderAt(sealed io.ReaderAt, part catalog.Part, identities []age.Identity) (*Pieces, error) {
	packed, size := sealed, part.Sealed.Size
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(FrameSize))
	if err == nil && slices.Contains(part.Encoding, "age") {
		packed, size, err = age.DecryptReaderAt(sealed, size, identities...)
	}
	if err != nil {
		return nil, i18n.Errorf("decrypt %s: %w", part.Name, err)
	}
	bounds := slices.Concat([]int64{0}, part.Frames, []int64{size})
	if !slices.IsSorted(bounds) || int64(len(part.Frames)) != max(part.Plain.Size-1, 0)/FrameSize {
		return nil, i18n.Errorf("read %s: %w", part.Name, ErrDigest)
	}
	buffer := make([]byte, 2*FrameSize)
	return &Pieces{Size: part.Plain.Size, PieceSize: FrameSize, Load: func(i int, into []byte) ([]byte, error) {
		frame := buffer[:min(bounds[i+1]-bounds[i], 2*FrameSize)]
		if n, err := packed.ReadAt(frame, bounds[i]); n < len(frame) {
			return nil, err
		}
		return z.DecodeAll(frame, into[:0])
	}}, nil
}

// Pieces is an io.ReaderAt for data that is loaded in pieces of one size. It keeps the last few, and is not safe for concurrent use.
type Pieces struct {
	Size, PieceSize int64
	// Load reads a piece into a buffer that is large enough.
	Load func(piece int, into []byte) ([]byte, error)
	// Loads counts the calls of Load.
	Loads int
	kept  []piece
}

type piece struct {
	number int
	data   []byte
}

const keptPieces = 4

// ReadAt implements io.ReaderAt.
func (p *Pieces) ReadAt(b []byte, offset int64) (n int, _ error) {
	for n < len(b) {
		at := offset + int64(n)
		if at < 0 || at >= p.Size {
			return n, io.EOF
		}
		data, err := p.piece(int(at / p.PieceSize))
		if err != nil {
			return n, err
		}
		n += copy(b[n:], data[at%p.PieceSize:])
	}
	return n, nil
}

func (p *Pieces) piece(number int) ([]byte, error) {
	if i := slices.IndexFunc(p.kept, func(k piece) bool { return k.number == number }); i >= 0 {
		return p.kept[i].data, nil
	}
	p.Loads++
	var buffer []byte
	if last := keptPieces - 1; len(p.kept) > last {
		buffer, p.kept = p.kept[last].data, p.kept[:last]
	}
	size := int(min(p.PieceSize, p.Size))
	data, err := p.Load(number, slices.Grow(buffer[:0], size)[:size])
	if err != nil {
		return nil, err
	}
	if int64(len(data)) != min(p.PieceSize, p.Size-int64(number)*p.PieceSize) {
		return nil, ErrDigest
	}
	p.kept = slices.Insert(p.kept, 0, piece{number, data})
	return data, nil
}
