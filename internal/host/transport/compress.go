package transport

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// slowLink is the speed, in bytes per second, below which zstd's smaller output saves more time than
// its compression costs. S2 is several times as fast as zstd, but its output is about half again as large.
const slowLink = 12 << 20

// dataWriter splits what is written to it into data frames. Each frame is compressed independently.
type dataWriter struct {
	w    *frameWriter
	zstd *zstd.Encoder // nil if the stream is not compressed
	// allowFast replaces zstd with S2 unless the link is slow.
	allowFast bool
	buf       []byte
	// sent is the size of all payloads so far, and waited the time that writing them took.
	sent   int64
	waited time.Duration
}

func newDataWriter(w *frameWriter, compress bool) (*dataWriter, error) {
	if !compress {
		return &dataWriter{w: w}, nil
	}
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	return &dataWriter{w: w, zstd: z}, err
}

// Write sends b without buffering.
func (d *dataWriter) Write(b []byte) (int, error) {
	done := 0
	for part := range slices.Chunk(b, chunkSize) {
		kind, payload := d.encode(part)
		begin := time.Now()
		if err := d.w.write(kind, payload); err != nil {
			return done, err
		}
		d.waited += time.Since(begin)
		d.sent += int64(len(payload))
		done += len(part)
	}
	return done, nil
}

// encode returns the frame for one chunk. Its payload is valid until the next call.
func (d *dataWriter) encode(plain []byte) (frameType, []byte) {
	if d.zstd == nil {
		return frameRaw, plain
	}
	d.buf = binary.BigEndian.AppendUint32(d.buf[:0], uint32(len(plain)))
	if isSlow := float64(d.sent) < slowLink*d.waited.Seconds(); isSlow || !d.allowFast {
		d.buf = d.zstd.EncodeAll(plain, d.buf)
		return frameData, d.buf
	}
	d.buf = slices.Grow(d.buf, s2.MaxEncodedLen(len(plain)))
	return frameFast, append(d.buf, s2.Encode(d.buf[len(d.buf):cap(d.buf)], plain)...)
}

// decompressor decodes data frames. It rejects a frame that expands to more than chunkSize.
type decompressor struct {
	z   *zstd.Decoder
	buf []byte
}

func newDecompressor() (*decompressor, error) {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(chunkSize))
	return &decompressor{z: z}, err
}

func (d *decompressor) decompress(f frame) ([]byte, error) {
	want, err := f.uncompressedSize()
	if err != nil {
		return nil, err
	}
	if d.buf, err = d.decode(f.kind, f.payload[4:]); err != nil {
		return nil, i18n.Errorf("decompress data frame: %w", err)
	}
	if int64(len(d.buf)) != want {
		return nil, i18n.Errorf("decompress data frame: got %d {byte|bytes}, want %d", len(d.buf), want)
	}
	return d.buf, nil
}

func (d *decompressor) decode(kind frameType, packed []byte) ([]byte, error) {
	if kind != frameFast {
		return d.z.DecodeAll(packed, d.buf[:0])
	}
	if n, err := s2.DecodedLen(packed); err == nil && n > chunkSize {
		return nil, s2.ErrTooLarge
	}
	return s2.Decode(d.buf, packed)
}
