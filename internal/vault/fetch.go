package vault

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/target"
)

const prefetchChunks = 4

// Opened is a backup that is being fetched.
type Opened struct {
	Manifest   catalog.Manifest
	identities []age.Identity
	sources    *sources
}

// Open prepares to fetch a backup from all reachable copies, including damaged ones, whose intact
// chunks are still useful. List has already verified the manifest. Each chunk is checked against
// the manifest as it arrives, and fetched from another copy if it does not match.
func (v *Vault) Open(e catalog.Entry, identities []age.Identity) (*Opened, error) {
	return v.OpenFrom(e, identities, nil)
}

// OpenFrom is like Open, but uses only the named targets. Nil selects all.
func (v *Vault) OpenFrom(e catalog.Entry, identities []age.Identity, only []string) (*Opened, error) {
	if err := e.Manifest.Check(); err != nil {
		return nil, i18n.Errorf("open backup: %w", err)
	}
	s := &sources{v: v, backupID: e.Manifest.ID}
	for _, c := range e.Copies {
		t, ok := v.target(c.Target)
		if ok && c.State != catalog.Unavailable && (only == nil || slices.Contains(only, c.Target)) {
			s.copies = append(s.copies, &source{target: t})
		}
	}
	if len(s.copies) == 0 {
		return nil, i18n.Errorf("open backup %s: no reachable target has a copy", e.Manifest.ID)
	}
	return &Opened{Manifest: e.Manifest, identities: identities, sources: s}, nil
}

// Part streams a part's plaintext. Chunks are fetched in parallel, verified and decrypted. The part
// as a whole is verified only once Read has returned io.EOF. Close stops the download.
func (o *Opened) Part(ctx context.Context, name string) (io.ReadCloser, error) {
	p, sealed, err := o.part(ctx, name)
	if err != nil {
		return nil, err
	}
	plain, err := crypt.NewReader(sealed, p, o.identities)
	if err != nil {
		return nil, errors.Join(err, sealed.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, crypt.Closers{sealed, plain}}, nil
}

// Unverified is like Part, for callers that hash the plaintext anyway. The caller must compare its
// size and digest with the manifest before it trusts any of the data.
func (o *Opened) Unverified(ctx context.Context, name string) (crypt.Stream, error) {
	p, sealed, err := o.part(ctx, name)
	if err != nil {
		return nil, err
	}
	plain, err := crypt.Unverified(sealed, p, o.identities)
	if err != nil {
		return nil, errors.Join(err, sealed.Close())
	}
	return struct {
		io.Reader
		io.WriterTo
		io.Closer
	}{plain, plain, crypt.Closers{sealed, plain}}, nil
}

// PartAt gives random access to the plaintext of a part that lists its frames. It fetches and verifies only the chunks that it needs.
func (o *Opened) PartAt(ctx context.Context, p catalog.Part) (*crypt.Pieces, error) {
	sealed := &crypt.Pieces{Size: p.Sealed.Size, PieceSize: p.Chunk, Load: func(i int, into []byte) ([]byte, error) {
		return o.sources.chunk(ctx, p, i, into)
	}}
	return crypt.NewReaderAt(sealed, p, o.identities)
}

// part starts fetching a part's stored bytes.
func (o *Opened) part(ctx context.Context, name string) (catalog.Part, io.ReadCloser, error) {
	p, ok := o.Manifest.Part(name)
	if !ok {
		return p, nil, i18n.Errorf("open backup %s: part %q not found", o.Manifest.ID, name)
	}
	return p, o.sources.stream(ctx, p, 0), nil
}

// Sealed streams a part as it is stored, without decrypting it. Each chunk is verified.
func (o *Opened) Sealed(ctx context.Context, name string) (io.ReadCloser, error) {
	_, sealed, err := o.part(ctx, name)
	return sealed, err
}

// Fetched returns the download statistics of each target so far.
func (o *Opened) Fetched() []Fetched { return o.sources.report() }

// Failure returns the error of a chunk that no copy has supplied, or nil. It is for a caller that passes
// the stream to another process, and gets only the text of its error back.
func (o *Opened) Failure() error {
	if err := o.sources.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Fetched is the download statistics of one target.
type Fetched struct {
	Target string
	Bytes  int64
	Speed  float64 // bytes per second of a single request; zero if unknown
	Bad    []error // failed requests and corrupt chunks
}

// sources tracks the speed and the errors of each copy of a backup.
type sources struct {
	v        *Vault
	backupID string
	mu       sync.Mutex
	copies   []*source
	failure  atomic.Pointer[error]
}

type source struct {
	target         target.Target
	speed          float64 // smoothed
	activeRequests int
	bytes          int64
	errs           []error
}

// pick chooses the copy for the next request: first one whose speed is unknown, then the fastest.
// Each error reduces a copy's score, so that a local disk with one bad sector is still preferred
// to a slow link, but a dead disk is not.
func (s *sources) pick(tried map[*source]bool) *source {
	s.mu.Lock()
	defer s.mu.Unlock()
	var best *source
	for _, one := range s.copies {
		if !tried[one] && (best == nil || isBetterSource(one, best)) {
			best = one
		}
	}
	if best != nil {
		best.activeRequests++
	}
	return best
}

func isBetterSource(a, b *source) bool {
	if a.isUntried() != b.isUntried() {
		return a.isUntried()
	}
	return a.score() > b.score()
}

// isUntried reports whether no request to the copy is running or has produced a result.
func (s *source) isUntried() bool { return s.speed == 0 && s.activeRequests == 0 && len(s.errs) == 0 }

func (s *source) score() float64 { return s.speed / float64(1+4*len(s.errs)) }

// record ends a request that pick started, and updates the copy's errors or its average speed.
func (s *sources) record(one *source, n int64, took time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	one.activeRequests--
	if err != nil {
		one.errs = append(one.errs, err)
		return
	}
	if n == 0 {
		return // the request was canceled
	}
	one.bytes += n
	speed := float64(n) / max(took.Seconds(), 1e-6)
	if one.speed > 0 {
		speed = 0.7*one.speed + 0.3*speed
	}
	one.speed = speed
}

func (s *sources) report() []Fetched {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []Fetched
	for _, one := range s.copies {
		all = append(all, Fetched{one.target.Name(), one.bytes, one.speed, slices.Clone(one.errs)})
	}
	return all
}

// chunk fetches one chunk into b from any copy where it is intact.
func (s *sources) chunk(ctx context.Context, p catalog.Part, i int, b []byte) ([]byte, error) {
	tried := map[*source]bool{}
	var failed []error
	for {
		one := s.pick(tried)
		if one == nil {
			err := i18n.Errorf("fetch %s of backup %s: no target has an intact copy of chunk %d: %w", p.Object, s.backupID, i, errors.Join(failed...))
			s.failure.Store(&err)
			return nil, err
		}
		tried[one] = true
		begin := time.Now()
		b, err := s.chunkFrom(ctx, one.target, p, i, b)
		if ctx.Err() != nil {
			s.record(one, 0, 0, nil)
			return nil, context.Cause(ctx)
		}
		s.record(one, int64(len(b)), time.Since(begin), err)
		if err == nil {
			s.v.cfg.Progress(one.target.Name(), key(s.backupID, p.Object), int64(len(b)))
			return b, nil
		}
		failed = append(failed, err)
	}
}

// ErrChunk means that a chunk does not match its digest.
var ErrChunk = i18n.Errorf("checksum mismatch")

// chunkFrom reads chunk i of a part from one target into b, and verifies its digest.
func (s *sources) chunkFrom(ctx context.Context, t target.Target, p catalog.Part, i int, b []byte) ([]byte, error) {
	ctx, alive, end := s.v.withIdleTimeout(ctx)
	defer end()
	off := int64(i) * p.Chunk
	b = b[:min(p.Chunk, p.Sealed.Size-off)]
	r, err := t.Get(ctx, key(s.backupID, p.Object), off, int64(len(b)))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if _, err := io.ReadFull(observedReader{r, func(int64) { alive() }}, b); err != nil {
		return nil, i18n.Errorf("fetch chunk %d of %s from target %s: %w", i, p.Object, t.Name(), err)
	}
	if sum := sha256.Sum256(b); hex.EncodeToString(sum[:]) != p.Chunks[i] {
		return nil, i18n.Errorf("fetch chunk %d of %s from target %s: %w", i, p.Object, t.Name(), ErrChunk)
	}
	return b, nil
}

// stream returns a part's stored bytes in order, starting at offset. It reads prefetchChunks ahead.
func (s *sources) stream(ctx context.Context, p catalog.Part, offset int64) io.ReadCloser {
	ctx, cancel := context.WithCancel(ctx)
	r := &stream{cancel: cancel, queue: make(chan chan fetched, prefetchChunks-1), skip: offset % p.Chunk,
		chunkSize: min(p.Chunk, p.Sealed.Size), free: make(chan []byte, prefetchChunks+1)}
	go func() {
		defer close(r.queue)
		for i := int(offset / p.Chunk); i < len(p.Chunks); i++ {
			one := make(chan fetched, 1)
			select {
			case r.queue <- one:
			case <-ctx.Done():
				return
			}
			go func() {
				b, err := s.chunk(ctx, p, i, r.buffer())
				one <- fetched{b, err}
			}()
		}
		r.complete.Store(true)
	}()
	return r
}

type fetched struct {
	b   []byte
	err error
}
