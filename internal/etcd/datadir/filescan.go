package datadir

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"os"
	"sync"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// scanChunk is the size of each read, and scanReaders the number of parallel readers. A single reader
// gets less than half of a cold disk's throughput. Each reader has two chunks of memory.
const (
	scanChunk   = 2 << 20
	scanReaders = 4
)

// fileScan is one sequential pass over a file. It warms the page cache for a concurrent tree walk,
// and optionally computes the checksums and writes a copy.
type fileScan struct {
	path string
	// bodySize is the size of the db. Any bytes after it may be a trailer.
	bodySize int64
	// hash enables the SHA-256. The CRC is always computed.
	hash bool
	// useCache takes the SHA-256 from the file's cached checksums, provided that their CRC matches.
	useCache bool
	// copyTo, if not nil, receives the first copyBytes bytes.
	copyTo     io.Writer
	copyBytes  int64
	onProgress func(n int)
	// addsTrailer computes sum as if the file already had its trailer appended.
	addsTrailer bool

	sum           string // SHA-256 of the whole file, in hex
	crc           uint32 // CRC of the whole file
	bodySum       []byte // SHA-256 of the body, once it is complete
	storedTrailer []byte // the file's trailer, if it has one
	trailer       cluster.Trailer
}

// trailerSize is the size of a trailer. The db before it is a multiple of trailerBoundary bytes long.
const trailerSize, trailerBoundary = 32, 512

// splitTrailer returns the size of the db in a file of the given size, and whether a trailer follows
// it. Like etcdutl, it assumes a trailer if the size is 32 more than a multiple of 512
// (etcdutl/snapshot/v3_snapshot.go, hasChecksum).
func splitTrailer(size int64) (body int64, trailer bool) {
	if size%trailerBoundary == trailerSize {
		return size - trailerSize, true
	}
	return size, false
}

// run reads the file, and hashes and copies every chunk.
func (f *fileScan) run(ctx context.Context) error {
	if f.useCache {
		if cached, ok := checksum.Load(f.path); ok {
			return f.readWithCache(ctx, cached)
		}
	}
	return f.read(ctx)
}

// readWithCache is like read, but verifies the data by its CRC. The cached checksums belong to the
// file's trailer, so data with another CRC does not match that trailer.
func (f *fileScan) readWithCache(ctx context.Context, cached checksum.Sums) error {
	unhashed := *f
	unhashed.hash = false
	if err := unhashed.read(ctx); err != nil {
		return err
	}
	f.trailer = cluster.TrailerWrong
	if unhashed.crc == cached.CRC {
		f.sum, f.crc, f.trailer = cached.SHA256, cached.CRC, cluster.TrailerGood
	}
	return nil
}

func (f *fileScan) read(ctx context.Context) error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer file.Close()
	r := newChunkReader(file)
	defer r.close()
	state := newScanState(f)
	for {
		b, err := r.nextChunk(ctx)
		if err != nil {
			return err
		}
		if len(b) == 0 {
			state.finish()
			return nil
		}
		if err := state.copy(b); err != nil {
			return err
		}
		state.digest(b)
		state.advance(b)
	}
}

// chunkReader reads a file's chunks in parallel and returns them in order.
type chunkReader struct {
	file *os.File
	// results has one channel for each reader.
	results []chan chunk
	next    int
	stop    chan struct{}
	wait    sync.WaitGroup
}

type chunk struct {
	b   []byte
	err error
}

// newChunkReader starts reading file from its beginning. Reader i reads chunks i, i+scanReaders,
// and so on.
func newChunkReader(file *os.File) *chunkReader {
	r := &chunkReader{file: file, stop: make(chan struct{})}
	for i := range scanReaders {
		out := make(chan chunk)
		r.results = append(r.results, out)
		r.wait.Go(func() { r.read(i, out) })
	}
	return r
}

// read alternates between two buffers, filling one while the consumer uses the other.
func (r *chunkReader) read(firstChunk int, out chan<- chunk) {
	defer close(out)
	var bufs [2][]byte
	for n := 0; ; n++ {
		b := bufs[n%2]
		if b == nil {
			b = make([]byte, scanChunk)
			bufs[n%2] = b
		}
		size, err := r.file.ReadAt(b, int64(firstChunk+n*scanReaders)*scanChunk)
		if errors.Is(err, io.EOF) {
			err = nil
		}
		select {
		case out <- chunk{b[:size], err}:
		case <-r.stop:
			return
		}
		if err != nil || size < scanChunk {
			return
		}
	}
}

// nextChunk returns the next chunk, which is valid until the next call. It is empty at end of file.
func (r *chunkReader) nextChunk(ctx context.Context) ([]byte, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case c := <-r.results[r.next%scanReaders]:
		r.next++
		return c.b, c.err
	}
}

func (r *chunkReader) close() {
	close(r.stop)
	r.wait.Wait()
}

type scanState struct {
	*fileScan
	hasher    hash.Hash
	crcHasher hash.Hash32
	offset    int64  // file offset of the next chunk
	afterBody []byte // the bytes after the body
}

func newScanState(f *fileScan) scanState {
	return scanState{fileScan: f, hasher: sha256.New(), crcHasher: checksum.NewCRC()}
}

// copy writes the part of a chunk that is within copyBytes.
func (d *scanState) copy(b []byte) error {
	if d.copyTo == nil || d.offset >= d.copyBytes {
		return nil
	}
	_, err := d.copyTo.Write(b[:min(int64(len(b)), d.copyBytes-d.offset)])
	return err
}

// digest hashes the part of a chunk that belongs to the body, and keeps the rest.
func (d *scanState) digest(b []byte) {
	d.crcHasher.Write(b)
	if !d.hash {
		return
	}
	if left := d.bodySize - d.offset; left > 0 {
		d.hasher.Write(b[:min(int64(len(b)), left)])
		if int64(len(b)) >= left {
			d.bodySum = d.hasher.Sum(nil)
		}
	}
	if from := max(d.bodySize-d.offset, 0); from < int64(len(b)) {
		d.afterBody = append(d.afterBody, b[from:]...)
	}
}

func (d *scanState) advance(b []byte) {
	d.offset += int64(len(b))
	if d.onProgress != nil {
		d.onProgress(len(b))
	}
}

// finish verifies the trailer and computes the checksum of the whole file.
func (d *scanState) finish() {
	if d.addsTrailer {
		d.afterBody = d.bodySum
		d.crcHasher.Write(d.bodySum)
	}
	d.crc = d.crcHasher.Sum32()
	if !d.hash {
		return
	}
	d.trailer = cluster.TrailerMissing
	if body, has := splitTrailer(d.offset); has && body == d.bodySize {
		d.trailer, d.storedTrailer = cluster.TrailerWrong, d.afterBody
		if bytes.Equal(d.bodySum, d.afterBody) {
			d.trailer = cluster.TrailerGood
		}
	}
	d.hasher.Write(d.afterBody)
	d.sum = hex.EncodeToString(d.hasher.Sum(nil))
}

// TrailerError reports that a snapshot's checksum trailer is missing or wrong.
type TrailerError struct {
	Path    string
	Trailer cluster.Trailer
	// Expected is the checksum in the trailer, and Got the checksum of the preceding bytes. Both
	// may be nil if the comparison was made elsewhere.
	Expected, Got []byte
}

func (e *TrailerError) Error() string { return e.Text().String() }

// Text returns the translatable message.
func (e *TrailerError) Text() i18n.Text {
	if e.Trailer == cluster.TrailerMissing {
		return i18n.Textf("the sha256 trailer of %s is missing, so it is not a saved snapshot; if it is a db copied from a data dir, skip the hash check", e.Path)
	}
	return i18n.Textf("the sha256 trailer of %s is %s: the file has changed since it was saved", e.Path, trailerState(e.Trailer))
}

// trailerState returns the state of a trailer as a translatable word.
func trailerState(t cluster.Trailer) i18n.Text {
	switch t {
	case cluster.TrailerGood:
		return i18n.Textf("good")
	case cluster.TrailerMissing:
		return i18n.Textf("missing")
	case cluster.TrailerWrong:
		return i18n.Textf("wrong")
	default:
		return i18n.Verbatim(string(t))
	}
}

func errTrailer(path string, t cluster.Trailer) error { return &TrailerError{Path: path, Trailer: t} }

// trailerError returns the error for a scan that found a missing or wrong trailer.
func (f *fileScan) trailerError(path string) error {
	return &TrailerError{Path: path, Trailer: f.trailer, Expected: f.storedTrailer, Got: f.bodySum}
}

// walkDuringScan runs a sequential scan of the file and a tree walk concurrently. A failed scan
// cancels the walk. A failed walk lets the scan finish, so that its checksums are still available.
func walkDuringScan(ctx context.Context, dbFile *bolt.File, scan *fileScan, walk func(ctx context.Context) error) (scanErr, walkErr error) {
	dbFile.ReadAhead = true
	scanCtx, stopScan := context.WithCancel(ctx)
	defer stopScan()
	walkCtx, stopWalk := context.WithCancel(ctx)
	defer stopWalk()
	done := make(chan error, 1)
	go func() {
		err := scan.run(scanCtx)
		if err != nil {
			stopWalk()
		}
		done <- err
	}()
	walkErr = walk(walkCtx)
	if ctx.Err() != nil {
		stopScan()
	}
	return <-done, walkErr
}
