package datadir

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// SnapshotStream is a snapshot file that is read as a stream, such as a download from a vault.
type SnapshotStream struct {
	// Name takes the place of the file's path in messages.
	Name string
	// Size and SHA256 (in hex) describe the whole file, including its trailer. They are known in
	// advance from a trusted source.
	Size   int64
	SHA256 string
	// Open starts the stream. It is called at most once, when everything else is ready. If the
	// stream implements io.WriterTo, that is used.
	Open func(ctx context.Context) (io.ReadCloser, error)
}

// RestoreStream is like [Restore] but reads from a stream and ignores o.Source. It hashes and writes
// the data as it arrives, then reads it back from the page cache to verify its structure. Nothing
// appears in a target directory until the size, checksum, trailer and structure are verified.
//
// A full restore streams directly into the new db. A compacting restore temporarily needs free
// space for the whole snapshot, in an unlinked file next to the first target.
func RestoreStream(ctx context.Context, o RestoreOptions, stream SnapshotStream, progress func(done, total int64)) (Restored, error) {
	o.Source = stream.Name
	return runOperation(i18n.Textf("restore %s", stream.Name), progress, func(progress func(done, total int64)) (Restored, error) {
		if _, has := splitTrailer(stream.Size); !has && !o.SkipHashCheck {
			return Restored{}, errTrailer(stream.Name, cluster.TrailerMissing)
		}
		w, err := newRestorer(o)
		if err != nil {
			return Restored{}, err
		}
		w.stream = &stream
		return w.restore(ctx, progress)
	})
}

// readStream receives and verifies the stream, and creates the first member's db. The caller must
// close both the index's file and db.
func (w *restorer) readStream(ctx context.Context, meter *progressMeter) (_ *liveIndex, db *os.File, err error) {
	meter.total = w.stream.Size * int64(1+len(w.stages))
	if db, err = w.createStaging(); err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			_ = db.Close()
		}
	}()
	p, err := w.receive(ctx, db, meter)
	if err != nil {
		return nil, nil, err
	}
	p.ReadAhead = true
	synced := make(chan error, 1)
	go func() { synced <- db.Sync() }() // flush to disk during the walk
	index, err := buildLiveIndex(ctx, p, 0, false, filepath.Dir(w.stages[0].db()))
	if err != nil {
		err = w.damagedError(ctx, err)
	}
	if err = errors.Join(err, <-synced); err != nil {
		p.Close()
		return nil, nil, err
	}
	return index, db, nil
}

// receive writes the stream to db and opens the result. A compacting restore needs only the live
// records, so it writes to a temporary file instead, which is unlinked and disappears when closed.
func (w *restorer) receive(ctx context.Context, db *os.File, meter *progressMeter) (*bolt.File, error) {
	body, _ := splitTrailer(w.stream.Size)
	checkSpace := w.checkFreeSpace // checks every member's disk
	if w.opts.Compact {
		checkSpace = func(size int64) error { return durable.CheckFreeSpace(filepath.Dir(w.stages[0].dir), size) }
	}
	if err := checkSpace(body); err != nil {
		return nil, err
	}
	file, writer := db, io.Writer(&durable.WritebackWriter{File: db})
	if w.opts.Compact {
		f, err := os.OpenFile(filepath.Join(w.stages[0].dir, "arriving"), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		defer os.Remove(f.Name())
		file, writer = f, f // a temporary file need not reach the disk
	}
	if err := w.copyStream(ctx, &fileScan{path: w.stream.Name, bodySize: body, hash: true, copyTo: writer, copyBytes: body, onProgress: meter.addInt}); err != nil {
		return nil, err
	}
	dbFile, err := bolt.Open(file.Name())
	if err != nil {
		return nil, i18n.Errorf("%s: %w", w.stream.Name, err)
	}
	return dbFile, nil
}

// copyStream reads the stream to its end and verifies its size, checksum and trailer.
func (w *restorer) copyStream(ctx context.Context, scan *fileScan) (err error) {
	stream := w.stream
	r, err := stream.Open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	writer := &streamWriter{ctx: ctx, scanState: newScanState(scan), size: stream.Size}
	_, err = io.CopyBuffer(writer, r, make([]byte, scanChunk))
	if writer.err != nil {
		err = writer.err // the reader may have replaced the error with its own
	}
	if err != nil {
		return err
	}
	writer.finish()
	if writer.offset != stream.Size || scan.sum != strings.ToLower(stream.SHA256) {
		return i18n.Errorf("%s: received %d {byte|bytes} with SHA-256 %s, expected %d {byte|bytes} with %s: %w", stream.Name, writer.offset, scan.sum, stream.Size, stream.SHA256, ErrStreamMismatch)
	}
	if !w.opts.SkipHashCheck {
		if scan.trailer != cluster.TrailerGood {
			return errTrailer(stream.Name, scan.trailer)
		}
	}
	w.result.SourceSHA256, w.trailer = scan.sum, scan.trailer
	return nil
}

// ErrStreamMismatch means that a stream does not have the expected size or checksum.
var ErrStreamMismatch = i18n.Errorf("the data does not match the expected file")

// streamWriter hashes and writes each block of a stream concurrently.
type streamWriter struct {
	scanState
	ctx  context.Context
	size int64
	err  error
}

// Write implements io.Writer. After an error, every call fails.
func (s *streamWriter) Write(b []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	if s.err = s.write(b); s.err != nil {
		return 0, s.err
	}
	return len(b), nil
}

func (s *streamWriter) write(b []byte) error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	if s.offset+int64(len(b)) > s.size {
		return i18n.Errorf("%s: received more than the expected %d {byte|bytes}: %w", s.path, s.size, ErrStreamMismatch)
	}
	done := make(chan struct{})
	go func() {
		s.digest(b)
		close(done)
	}()
	err := s.copy(b)
	<-done
	s.advance(b)
	return err
}
