// Package remote implements a vault target in a directory on another host of the cluster. One
// session of `salvor host vault DIR`, over SSH or through the host's agent, carries all requests
// as HTTP/2. The context of a request supplies the way to the hosts; see WithTransports.
package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Target implements target.Target.
type Target struct {
	name, root string
	hosts      []cluster.Host
	props      target.Properties

	mu      sync.Mutex
	current *connection
}

// New returns a target in root, which all of the hosts share. It connects to the first host that
// responds on first use, and again after the connection has broken. hosts must not be empty.
func New(name, root string, hosts []cluster.Host, props target.Properties) *Target {
	return &Target{name: name, root: root, hosts: hosts, props: props}
}

// Name returns the target's name.
func (t *Target) Name() string { return t.name }

// Properties returns the target's properties.
func (t *Target) Properties() target.Properties { return t.props }

// Put writes an object; see target.Target. If r fails, Put waits until the host has stored what was
// sent, so that the upload can be resumed at once.
func (t *Target) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	q := request{op: "put", key: key, offset: o.Offset}
	in, out := io.Pipe()
	stored := make(chan error, 1)
	go func() {
		defer in.Close()
		data, err := t.send(ctx, q, in)
		if err == nil {
			_ = data.Close() // the status is the whole result
		}
		stored <- err
	}()
	// The final chunk marks the upload as complete. A trailer cannot: if it arrives after the server has
	// refused the upload, the server closes the whole connection.
	chunks := httputil.NewChunkedWriter(out)
	_, copyErr := io.Copy(chunks, r) // in this goroutine, so that r is not read after Put returns
	if copyErr == nil {
		copyErr = chunks.Close()
	}
	_ = out.Close()
	err := <-stored
	if copyErr != nil && !errors.Is(copyErr, io.ErrClosedPipe) {
		err = copyErr
	}
	return t.wrap(q, err)
}

// Get reads a range; see target.Target.
func (t *Target) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	q := request{"get", key, offset, length}
	data, err := t.send(ctx, q, nil)
	return data, t.wrap(q, err)
}

// Stat describes one object; see target.Target.
func (t *Target) Stat(ctx context.Context, key string) (o target.Object, err error) {
	err = t.call(ctx, request{op: "stat", key: key}, &o)
	return o, err
}

// List returns objects and partial uploads; see target.Target.
func (t *Target) List(ctx context.Context, prefix string) (found []target.Object, err error) {
	err = t.call(ctx, request{op: "list", key: prefix}, &found)
	return found, err
}

// Delete removes an object and its partial upload; see target.Target.
func (t *Target) Delete(ctx context.Context, key string) error {
	return t.call(ctx, request{op: "delete", key: key}, new(any))
}

// Space describes the directory's file system; see diskspace.Measurer. An agent of an early release refuses.
func (t *Target) Space(ctx context.Context) (s diskspace.Space, err error) {
	err = t.call(ctx, request{op: "space"}, &s)
	return s, err
}

// call sends a request without a body, and decodes the response into result.
func (t *Target) call(ctx context.Context, q request, result any) error {
	data, err := t.send(ctx, q, nil)
	if err != nil {
		return t.wrap(q, err)
	}
	defer data.Close()
	return t.wrap(q, json.NewDecoder(data).Decode(result))
}

// send sends a request, and returns the body of a successful response.
func (t *Target) send(ctx context.Context, q request, body io.Reader) (_ io.ReadCloser, err error) {
	defer logging.Trace(ctx, "vault request", "target", t.name, "op", q.op, "key", q.key)(&err)
	c, err := t.connect(ctx)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, q.url(), body)
	if err != nil {
		return nil, err
	}
	res, err := c.client.RoundTrip(req) //nolint:bodyclose // the caller closes it
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), i18n.Errorf("host %s: %w", c.host, err))
	}
	if res.StatusCode != http.StatusOK {
		defer res.Body.Close()
		f := &fault{}
		return nil, i18n.Errorf("host %s: %w", c.host, cmp.Or(json.NewDecoder(res.Body).Decode(f), error(f)))
	}
	return atEOF{res.Body, func() error {
		if cause, err := url.QueryUnescape(res.Trailer.Get(errorTrailer)); cause != "" || err != nil {
			return t.wrap(q, cmp.Or(err, i18n.Verbatim(cause).Err()))
		}
		return io.EOF
	}}, nil
}

func (t *Target) wrap(q request, err error) error {
	if err == nil {
		return nil
	}
	wrapped := &target.Error{Target: t.name, Op: q.op, Key: q.key, Err: err}
	if f, ok := errors.AsType[*fault](err); ok {
		wrapped.Hint = f.Hint
	}
	return wrapped
}

// atEOF is a body that ends with the result of end. Only then may its trailers be accessed.
type atEOF struct {
	io.ReadCloser
	end func() error
}

func (b atEOF) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		err = b.end()
	}
	return n, err
}
