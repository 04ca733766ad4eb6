package transport

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// frameType is the first byte of a frame. A bulk session is a sequence of frames in each direction.
// A frame has one byte of type, four bytes of payload length (big endian), and the payload.
//
//	receiver → sender   alive* offer
//	sender → receiver   alive* start (header (data | fast | raw)* trailer)* end
//	receiver → sender   alive* stored
//
// Either side may send an error frame instead of any other frame, and then stops. A download uses
// different frames: see download.go.
type frameType byte

const (
	frameOffer   frameType = 'O' // JSON offer
	frameStart   frameType = 'S' // JSON start
	frameHeader  frameType = 'H' // JSON header
	frameData    frameType = 'D' // four bytes of uncompressed length, then one zstd frame
	frameFast    frameType = 'F' // like frameData, but with one S2 block
	frameTrailer frameType = 'T' // JSON fileDigest
	frameEnd     frameType = 'E' // empty
	frameStored  frameType = 'R' // JSON stored
	frameError   frameType = 'X' // JSON fault
	frameAlive   frameType = 'K' // empty: a keepalive during work that sends no data
	frameRequest frameType = 'P' // JSON downloadRequest
	frameRaw     frameType = 'B' // uncompressed bytes
	frameResult  frameType = 'Q' // JSON: the metadata of a download
)

const (
	// chunkSize is the uncompressed length of a full data frame, in bytes.
	chunkSize = 1 << 20
	// maxFrame is the maximum payload size, in bytes. The largest payloads are offers of many files.
	maxFrame = 16 << 20
)

// fileDigest describes a file, or a prefix of a file, that one side has.
type fileDigest struct {
	Name   string `json:"name"` // empty when the transfer is one file
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// offer lists what the receiver already has.
type offer struct {
	// Complete indicates that the destination itself exists. It is compared and never written.
	Complete bool         `json:"complete"`
	Files    []fileDigest `json:"files"`
}

// start announces what the sender is about to send.
type start struct {
	Dir   bool  `json:"dir"`
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
}

// header starts one file. Its data begins at byte From.
type header struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	From int64  `json:"from"`
	Mode uint32 `json:"mode"`
}

// stored lists what the receiver has durably stored.
type stored struct {
	Files []fileDigest `json:"files"`
}

// frame is a frame that was read. Its payload is valid until the next read.
type frame struct {
	kind    frameType
	payload []byte
}

type frameReader struct {
	r   *bufio.Reader
	buf []byte
}

func newFrameReader(r io.Reader) *frameReader {
	return &frameReader{r: bufio.NewReaderSize(r, 256<<10)}
}

// next reads one frame. It reports the end of the stream as io.ErrUnexpectedEOF, because a complete
// transfer always ends with a frame.
func (f *frameReader) next() (frame, error) {
	var head [5]byte
	if _, err := io.ReadFull(f.r, head[:]); err != nil {
		return frame{}, unexpectedEOF(err)
	}
	size := binary.BigEndian.Uint32(head[1:])
	switch frameType(head[0]) {
	case frameOffer, frameStart, frameHeader, frameData, frameFast, frameTrailer, frameEnd, frameStored, frameError, frameAlive, frameRequest, frameRaw, frameResult:
	default:
		rest, _ := f.r.Peek(min(f.r.Buffered(), 60))
		return frame{}, i18n.Errorf("unexpected output %q: another program is writing to the remote side's standard output", append(head[:], rest...))
	}
	if size > maxFrame {
		return frame{}, i18n.Errorf("frame too large: %d {byte|bytes}", size)
	}
	if cap(f.buf) < int(size) {
		f.buf = make([]byte, size)
	}
	f.buf = f.buf[:size]
	if _, err := io.ReadFull(f.r, f.buf); err != nil {
		return frame{}, unexpectedEOF(err)
	}
	return frame{frameType(head[0]), f.buf}, nil
}

func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// nextContent is like next, but skips keepalive frames.
func (f *frameReader) nextContent() (frame, error) {
	for {
		if fr, err := f.next(); err != nil || fr.kind != frameAlive {
			return fr, err
		}
	}
}

// expect skips keepalive frames and decodes the next frame, which must be of the given kind, into v.
func (f *frameReader) expect(kind frameType, v any) error {
	fr, err := f.nextContent()
	if err != nil {
		return err
	}
	return fr.decodeAs(kind, v)
}

// decodeAs is like decode, but first checks the frame's kind.
func (f frame) decodeAs(kind frameType, v any) error {
	if f.kind != kind {
		return i18n.Errorf("unexpected frame %q, want %q", f.kind, kind)
	}
	return f.decode(v)
}

func (f frame) decode(v any) error {
	if err := json.Unmarshal(f.payload, v); err != nil {
		return i18n.Errorf("decode frame %q: %w", f.kind, err)
	}
	return nil
}

// uncompressedSize returns the uncompressed length that a data frame declares, in bytes.
func (f frame) uncompressedSize() (int64, error) {
	if len(f.payload) < 4 {
		return 0, i18n.Errorf("data frame too short")
	}
	n := binary.BigEndian.Uint32(f.payload)
	if n == 0 || n > chunkSize {
		return 0, i18n.Errorf("data frame has an invalid length of %d {byte|bytes}", n)
	}
	return int64(n), nil
}

// frameWriter writes frames, each with one Write. It is safe for concurrent use.
type frameWriter struct {
	mu  sync.Mutex
	w   io.Writer
	buf []byte
}

func (f *frameWriter) write(kind frameType, payload []byte) error {
	if len(payload) > maxFrame {
		return i18n.Errorf("write frame %q: %d {byte|bytes} is too large", kind, len(payload))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.buf = append(f.buf[:0], byte(kind))
	f.buf = binary.BigEndian.AppendUint32(f.buf, uint32(len(payload)))
	f.buf = append(f.buf, payload...)
	_, err := f.w.Write(f.buf)
	return err
}

func (f *frameWriter) writeJSON(kind frameType, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return f.write(kind, b)
}

// writeError sends an error frame. The other side may be gone, so a failure to send it is ignored.
func (f *frameWriter) writeError(err error) { _ = f.writeJSON(frameError, faultOf(err)) }

func (f *frameWriter) writeKeepalive() error { return f.write(frameAlive, nil) }
