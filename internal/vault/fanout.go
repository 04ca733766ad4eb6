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
	v            *Vault
	ctx          context.Context
	uploads      []*upload
	buffer       []byte
	chunkDigests []string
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

// newFanout starts uploading object to each target. The uploads wait for Write to supply the data.
func (v *Vault) newFanout(ctx context.Context, object string, targets []target.Target, retainUntil time.Time) *fanout {
	f := &fanout{v: v, ctx: ctx}
	for _, t := range targets {
		ctx, stop := context.WithCancelCause(ctx)
		d := &upload{target: t, queue: make(chan []byte, queueChunks), done: make(chan struct{}), stop: stop}
		go func() {
			defer close(d.done)
			r := observedReader{&queueReader{ctx: ctx, queue: d.queue}, func(n int64) { v.cfg.Progress(t.Name(), object, n) }}
			d.err = t.Put(ctx, object, r, target.PutOptions{RetainUntil: retainUntil})
		}()
		f.uploads = append(f.uploads, d)
	}
	return f
}

// Write splits p into chunks and queues them for each target. It fails if no target remains.
func (f *fanout) Write(p []byte) (int, error) {
	total, chunk := len(p), int(f.v.cfg.Chunk)
	for len(p) > 0 {
		if f.buffer == nil && len(f.chunkDigests) > 0 { // the first chunk grows as needed, since many parts are small
			f.buffer = make([]byte, 0, chunk)
		}
		n := min(len(p), chunk-len(f.buffer))
		f.buffer = append(f.buffer, p[:n]...)
		p = p[n:]
		if len(f.buffer) == chunk {
			if err := f.flush(); err != nil {
				return 0, err
			}
		}
	}
	return total, nil
}

// flush records the digest of the buffered chunk, and queues it for every active upload.
func (f *fanout) flush() error {
	if len(f.buffer) == 0 {
		return nil
	}
	sum := sha256.Sum256(f.buffer)
	f.chunkDigests = append(f.chunkDigests, hex.EncodeToString(sum[:]))
	// Throttle here rather than in each upload, so that no target is dropped as too slow.
	f.v.cfg.Throttle(f.ctx, int64(len(f.buffer)*f.activeCount()))
	for _, d := range f.uploads {
		f.enqueue(d, f.buffer)
	}
	f.buffer = nil
	if f.activeCount() == 0 {
		return f.allFailedError()
	}
	return nil
}

func (f *fanout) activeCount() int {
	n := 0
	for _, d := range f.uploads {
		if d.dropped == nil {
			n++
		}
	}
	return n
}

func (f *fanout) allFailedError() error {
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
	case <-f.slowTimeout(f.v.cfg.SlowTargetTimeout - d.waited):
		f.drop(d, &target.Error{Target: d.target.Name(), Op: "put", Key: "part", Err: errSlow})
	}
}

// slowTimeout returns a channel that fires after limit, or never if only one upload is still active.
func (f *fanout) slowTimeout(limit time.Duration) <-chan time.Time {
	if f.activeCount() <= 1 {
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
	if f.activeCount() == 0 {
		return f.allFailedError()
	}
	return nil
}

// await waits for an upload to end, and drops it if it fails or is too slow. Draining its queue and
// the target's buffers takes time even on a fast connection, so the full timeout applies again.
func (f *fanout) await(d *upload) {
	select {
	case <-d.done:
		if d.err != nil {
			f.drop(d, d.err)
		}
	case <-f.slowTimeout(f.v.cfg.SlowTargetTimeout):
		f.drop(d, &target.Error{Target: d.target.Name(), Op: "put", Key: "part", Err: errSlow})
	}
}

// abort drops all uploads and waits briefly for them, so that their partial objects are left in a
// consistent state.
func (f *fanout) abort(why error) {
	deadline := time.After(5 * time.Second)
	for _, d := range f.uploads {
		f.drop(d, why)
	}
	for _, d := range f.uploads {
		select {
		case <-d.done:
		case <-deadline:
			return
		}
	}
}

// queueReader reads the chunks in a queue. If its context is canceled, it returns the cause rather
// than io.EOF.
type queueReader struct {
	ctx    context.Context
	queue  <-chan []byte
	unread []byte
}

func (q *queueReader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for len(q.unread) == 0 {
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
			q.unread = b
		}
	}
	n := copy(p, q.unread)
	q.unread = q.unread[n:]
	return n, nil
}
