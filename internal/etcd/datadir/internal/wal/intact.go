package wal

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// windowSize is how many bytes readIntact reads at once, unless a single record is larger.
const windowSize = 256 << 10

// maxWindowSize keeps a damaged length field from growing the window to the size of the file.
const maxWindowSize = 8 << 20

// readIntact reads the WAL of a running member through a small buffer. It makes the same checks as
// readWhole, but gives up at the first problem, which it leaves to readWhole to describe.
func readIntact(ctx context.Context, dir string) (*Log, bool) {
	names, err := SegmentNames(dir)
	if err != nil || len(names) == 0 {
		return nil, false
	}
	l := &Log{Dir: dir, Intact: true, runs: []entryRun{{}}, buf: make([]byte, windowSize)}
	var chain Chain
	for i, n := range names {
		if ctx.Err() != nil || n.Seq != names[0].Seq+uint64(i) || !l.streamSegment(n.Name, &chain) {
			return nil, false
		}
	}
	l.undoUncommittedSnapshot()
	l.buf = nil
	return l, l.Intact
}

// streamSegment adds the records of one WAL file to the log, and reports whether all were valid.
func (l *Log) streamSegment(name string, chain *Chain) bool {
	file, err := os.Open(filepath.Join(l.Dir, name))
	if err != nil {
		return false
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return false
	}
	l.Segments = append(l.Segments, cluster.Segment{Name: name, Size: info.Size()})
	if info.ModTime().After(l.Modified) {
		l.Modified = info.ModTime()
	}
	w := window{file: file, buf: l.buf[:0]}
	for off, isSecond := int64(0), false; ; {
		f, err := w.frameAt(off)
		if err != nil {
			l.buf = w.buf
			return errors.Is(err, ErrEnd)
		}
		if !hasValidType(f, isSecond) || !chain.Accepts(f) || l.addRecord(f) != nil {
			return false
		}
		off, isSecond = f.End, off == 0
	}
}

// window holds the part of a file that begins at start.
type window struct {
	file  *os.File
	buf   []byte
	start int64
	atEOF bool
}

// frameAt is ParseFrame for an offset in the file. Offsets must not decrease, and the frame's data is
// valid until the next call.
func (w *window) frameAt(off int64) (Frame, error) {
	for {
		f, err := ParseFrame(w.buf, off-w.start)
		needsMore := errors.Is(err, ErrOverrun) || off-w.start == int64(len(w.buf))
		if !needsMore || w.atEOF {
			f.off, f.End = off, f.End+w.start
			return f, err
		}
		if off == w.start && len(w.buf) > 0 { // the record is larger than the window
			if len(w.buf) >= maxWindowSize {
				return Frame{}, ErrOverrun
			}
			w.buf = make([]byte, 2*len(w.buf))
		}
		n, err := w.file.ReadAt(w.buf[:cap(w.buf)], off)
		w.buf, w.start, w.atEOF = w.buf[:n], off, errors.Is(err, io.EOF)
		if err != nil && !w.atEOF {
			return Frame{}, err
		}
	}
}
