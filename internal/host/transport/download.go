package transport

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// A download is a stream that a host generates while it is read, such as an etcd snapshot. It is
// not stored on the host. The remote command is "host pour", and the frames are:
//
//	reader → host   request
//	host → reader   (alive | data | raw)* result
//
// Either side may send an error frame instead. If the stream ends without a result, the data is
// incomplete, which is an error.

// Source generates one kind of stream. It writes the stream to w and returns metadata about it.
// It must return soon after ctx is done.
type Source func(ctx context.Context, params json.RawMessage, w io.Writer) (any, error)

// Sources maps names to the streams that a host can generate.
type Sources map[string]Source

type downloadRequest struct {
	Protocol int             `json:"protocol"`
	Version  string          `json:"version"`
	Compress bool            `json:"compress"`
	Params   json.RawMessage `json:"params"`
}

// keepaliveInterval is how often a source with no data to send reports that it is still working.
const keepaliveInterval = 5 * time.Second

// serveDownload implements "host pour NAME".
func (c Command) serveDownload(ctx context.Context, name string, stdin io.Reader, stdout io.Writer) error {
	w := &frameWriter{w: stdout}
	if err := c.runSource(ctx, name, newFrameReader(stdin), stdin, w); err != nil {
		w.writeError(err)
		return i18n.Errorf("stream %s: %w", name, err)
	}
	return nil
}

// runSource reads the request, and streams the named source's data and result to w. stdin is the
// stream below r.
func (c Command) runSource(ctx context.Context, name string, r *frameReader, stdin io.Reader, w *frameWriter) error {
	var req downloadRequest
	if err := r.expect(frameRequest, &req); err != nil {
		return i18n.Errorf("read request: %w", err)
	}
	if err := checkSameVersion(req.Protocol, req.Version, c.Version); err != nil {
		return err
	}
	source, ok := c.Sources[name]
	if !ok {
		return &Failure{Code: CodeUnknownMethod, Err: i18n.Errorf("this host has no stream named %q", name)}
	}
	data, err := newDataWriter(w, req.Compress)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // stop when the reader disconnects
		_, _ = io.Copy(io.Discard, stdin)
		cancel()
	}()
	stop := w.keepAlive(ctx, keepaliveInterval)
	result, err := source(ctx, req.Params, data)
	stop()
	if err != nil {
		return err
	}
	return w.writeJSON(frameResult, result)
}

// keepAlive sends keepalive frames until the returned function is called.
func (f *frameWriter) keepAlive(ctx context.Context, every time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for wait.Sleep(ctx, every) == nil {
			if f.writeKeepalive() != nil {
				return
			}
		}
	}()
	return func() { cancel(); <-done }
}

// Download is a stream that a host generates. It is complete, and Result is available, only after
// Read has returned io.EOF.
type Download struct {
	ctx          context.Context
	host         string
	operation    string
	stream       Stream
	stop         func() bool
	frames       *frameReader
	decompressor *decompressor
	idle         time.Duration
	unread       []byte
	err          error
	result       json.RawMessage
}

// Download starts the named stream on the host, optionally compressed in transit. The caller must
// close it.
func (c *Client) Download(ctx context.Context, name string, params any, compress bool) (_ *Download, err error) {
	defer logging.Trace(ctx, "open stream", "host", c.host, "stream", name)(&err)
	raw, err := json.Marshal(params)
	if err != nil {
		return nil, i18n.Errorf("stream %s: encode parameters: %w", name, err)
	}
	s, err := c.transport.Start(ctx, "host", "pour", "--", name)
	if err != nil {
		return nil, i18n.Errorf("stream %s from %s: %w", name, c.host, err)
	}
	p := &Download{ctx: ctx, host: c.host, operation: "stream " + name, stream: s, frames: newFrameReader(s), idle: c.idleTimeout()}
	p.stop = context.AfterFunc(ctx, func() { _ = s.Close() })
	if p.decompressor, err = newDecompressor(); err == nil {
		err = (&frameWriter{w: s}).writeJSON(frameRequest, downloadRequest{Protocol, c.opts.Version, compress, raw})
	}
	if err != nil {
		return nil, errors.Join(brokenSessionError(c.host, p.operation, s, err), p.Close())
	}
	return p, nil
}

// Read reads from the stream. Any error other than io.EOF means that the data is incomplete.
func (d *Download) Read(b []byte) (int, error) {
	for len(d.unread) == 0 && d.err == nil {
		d.unread, d.err = d.next()
	}
	if len(d.unread) > 0 {
		n := copy(b, d.unread)
		d.unread = d.unread[n:]
		return n, nil
	}
	return 0, d.err
}

// next reads one frame and returns its data, which is empty for a keepalive. It fails if no frame
// arrives within the idle timeout.
func (d *Download) next() ([]byte, error) {
	timer := time.AfterFunc(d.idle, func() { _ = d.stream.Close() })
	f, err := d.frames.next()
	timedOut := !timer.Stop()
	switch {
	case err != nil && timedOut:
		return nil, i18n.Errorf("%s: %s: %w: %s", d.host, d.operation, ErrIdle, d.idle)
	case err != nil && d.ctx.Err() != nil:
		return nil, i18n.Errorf("%s: %s: %w", d.host, d.operation, context.Cause(d.ctx))
	case err != nil:
		return nil, brokenSessionError(d.host, d.operation, d.stream, err)
	}
	switch f.kind {
	case frameAlive:
		return nil, nil
	case frameRaw:
		return f.payload, nil
	case frameData:
		return d.decompressor.decompress(f)
	case frameResult:
		d.result = append(json.RawMessage(nil), f.payload...)
		return nil, io.EOF
	case frameError:
		var failure fault
		if err := f.decode(&failure); err != nil {
			return nil, err
		}
		return nil, failure.remoteError(d.host, d.operation)
	}
	return nil, i18n.Errorf("%s: %s: unexpected frame %q, want data", d.host, d.operation, f.kind)
}

// Result decodes the stream's metadata into v. Call it after Read has returned io.EOF.
func (d *Download) Result(v any) error {
	if d.result == nil {
		return i18n.Errorf("%s: %s: the stream was not read to the end", d.host, d.operation)
	}
	if err := json.Unmarshal(d.result, v); err != nil {
		return i18n.Errorf("%s: %s: decode result: %w", d.host, d.operation, err)
	}
	return nil
}

// Close stops the stream, whether or not it is complete.
func (d *Download) Close() error {
	d.stop()
	return d.stream.Close()
}
