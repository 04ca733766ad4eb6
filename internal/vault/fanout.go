package vault

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// queueChunks is how many chunks a target may fall behind the others.
const queueChunks = 4

var (
	errSlow          = i18n.Errorf("too slow: skipped so that it does not delay the other targets; the backup is copied to it later")
	errNotResponding = i18n.Errorf("not responding")
)

// fanout uploads one stream to several targets concurrently. Chunks are shared between targets, so
// the slowest target's queue bounds the memory. An upload that fails or delays the others for too
// long is dropped. Its partial object remains, and Complete finishes it from another target later.
type fanout struct {
	v       *Vault
	ctx     context.Context
	uploads []*upload
	chunk   []byte
	chunks  []string
}

// upload is the transfer of a fanout's stream to one target.
type upload struct {
	target  target.Target
	queue   chan []byte
	done    chan struct{} // closed when Put has returned
	err     error         // the result of Put, valid once done is closed
	dropped error         // why the upload was dropped; nil while it is active
	stop    context.CancelCauseFunc
	waited  time.Duration
}

func (v *Vault) newFanout(ctx context.Context, object string, ts []target.Target, until time.Time) *fanout {
	f := &fanout{v: v, ctx: ctx}
	for _, t := range ts {
		ctx, stop := context.WithCancelCause(ctx)
		d := &upload{target: t, queue: make(chan []byte, queueChunks), done: make(chan struct{}), stop: stop}
		go func() {
			defer close(d.done)
			r := observedReader{&queueReader{ctx: ctx, queue: d.queue}, func(n int64) { v.cfg.Progress(t.Name(), object, n) }}
			d.err = t.Put(ctx, object, r, target.PutOptions{RetainUntil: until})
		}()
		f.uploads = append(f.uploads, d)
	}
	return f
}

// Write splits p into chunks and queues them for each target. It fails if no target remains.
func (f *fanout) Write(p []byte) (int, error) {
	total := len(p)
	for len(p) > 0 {
		if f.chunk == nil {
			f.chunk = make([]byte, 0, f.v.cfg.Chunk)
		}
		n := min(len(p), cap(f.chunk)-len(f.chunk))
		f.chunk = append(f.chunk, p[:n]...)
		p = p[n:]
		if len(f.chunk) == cap(f.chunk) {
			if err := f.flush(); err != nil {
				return 0, err
			}
		}
	}
	return total, nil
}

func (f *fanout) flush() error {
	if len(f.chunk) == 0 {
		return nil
	}
	sum := sha256.Sum256(f.chunk)
	f.chunks = append(f.chunks, hex.EncodeToString(sum[:]))
	// Throttle here rather than in each upload, so that no target is dropped as too slow.
	f.v.cfg.Throttle(f.ctx, int64(len(f.chunk)*f.active()))
	for _, d := range f.uploads {
		f.enqueue(d, f.chunk)
	}
	f.chunk = nil
	if f.active() == 0 {
		return f.failure()
	}
	return nil
}

func (f *fanout) active() int {
	n := 0
	for _, d := range f.uploads {
		if d.dropped == nil {
			n++
		}
	}
	return n
}

func (f *fanout) failure() error {
	all := []error{i18n.Errorf("upload failed on every target")}
	for _, d := range f.uploads {
		all = append(all, d.dropped)
	}
	return errors.Join(all...)
}

// enqueue queues a chunk for an upload. While other uploads are active, the total wait for this one
// is limited to Config.SlowTargetTimeout. The last active upload has no limit.
func (f *fanout) enqueue(d *upload, b []byte) {
	if d.dropped != nil {
		return
	}
	select {
	case d.queue <- b:
		return
	case <-d.done:
		f.drop(d, d.earlyExitError())
		return
	default:
	}
	begin := time.Now()
	defer func() { d.waited += time.Since(begin) }()
	select {
	case d.queue <- b:
	case <-d.done:
		f.drop(d, d.earlyExitError())
	case <-f.timeout(f.v.cfg.SlowTargetTimeout - d.waited):
		f.drop(d, &target.Error{Target: d.target.Name(), Op: "put", Key: "part", Err: errSlow})
	}
}

// timeout returns a channel that fires after limit, or never if only one upload is still active.
func (f *fanout) timeout(limit time.Duration) <-chan time.Time {
	if f.active() <= 1 {
		return nil
	}
	return time.After(limit)
}

// earlyExitError returns the error for a Put that returned before the end of its stream.
func (d *upload) earlyExitError() error {
	if d.err == nil {
		return i18n.Errorf("target %s: upload returned before the end of the stream", d.target.Name())
	}
	return d.err
}

func (f *fanout) drop(d *upload, why error) {
	d.dropped = why
	d.stop(why)
}

// finish ends the stream on all targets and waits for the uploads. Once one has returned, the wait
// for each of the others is limited to Config.SlowTargetTimeout.
func (f *fanout) finish() error {
	if err := f.flush(); err != nil {
		return err
	}
	for _, d := range f.uploads {
		if d.dropped == nil {
			close(d.queue)
		}
	}
	// Start the timeouts only after the first upload has returned.
	first := make(chan struct{}, len(f.uploads))
	for _, d := range f.uploads {
		go func() { <-d.done; first <- struct{}{} }()
	}
	<-first
	for _, d := range f.uploads {
		if d.dropped == nil {
			f.await(d)
		}
	}
	if f.active() == 0 {
		return f.failure()
	}
	return nil
}

func (f *fanout) await(d *upload) {
	// Draining the queue and the target's own buffers takes time even on a fast connection, so the
	// full timeout applies again.
	select {
	case <-d.done:
		if d.err != nil {
			f.drop(d, d.err)
		}
	case <-f.timeout(f.v.cfg.SlowTargetTimeout):
		f.drop(d, &target.Error{Target: d.target.Name(), Op: "put", Key: "part", Err: errSlow})
	}
}

// abort drops all uploads and waits briefly for them, so that their partial objects are left in a
// consistent state.
func (f *fanout) abort(why error) {
	timer := time.NewTimer(5 * time.Second)
	defer timer.Stop()
	for _, d := range f.uploads {
		f.drop(d, why)
	}
	for _, d := range f.uploads {
		select {
		case <-d.done:
		case <-timer.C:
			return
		}
	}
}

// queueReader reads the chunks in a queue. If its context is canceled, it returns the cause rather
// than io.EOF.
type queueReader struct {
	ctx   context.Context
	queue <-chan []byte
	cur   []byte
}

func (q *queueReader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for len(q.cur) == 0 {
		select {
		case <-q.ctx.Done():
			return 0, context.Cause(q.ctx)
		case b, ok := <-q.queue:
			if err := context.Cause(q.ctx); err != nil {
				return 0, err
			}
			if !ok {
				return 0, io.EOF
			}
			q.cur = b
		}
	}
	n := copy(p, q.cur)
	q.cur = q.cur[n:]
	return n, nil
}
