package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5" // S3's own check of a transfer, not a seal
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Put writes an object, as a multipart upload if it is large; see target.Target.
func (t *Target) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	return t.wrap("put", key, t.put(ctx, key, r, o))
}

// put resumes an upload, or else uses one request for data that fits in a part and a multipart upload for more.
func (t *Target) put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if err := target.CheckKey(key); err != nil {
		return err
	}
	if small, ok := r.(*bytes.Reader); ok && o.Fresh && int64(small.Len()) < t.partSize {
		return t.putSmall(ctx, key, small, o)
	}
	_, err := t.Stat(ctx, key)
	switch {
	case err == nil:
		return target.ErrExists
	case !errors.Is(err, target.ErrNotFound):
		return err
	}
	t.forget(key)
	r = target.WithContext(ctx, r)
	if o.Offset > 0 {
		u, err := t.findUpload(ctx, key, o.Offset)
		if err != nil {
			return err
		}
		return t.completeUpload(ctx, u, r, nil)
	}
	if err := t.abortUploads(ctx, key); err != nil {
		return err
	}
	first, err := readPart(r, t.partSize)
	if errors.Is(err, io.EOF) {
		return t.putSmall(ctx, key, bytes.NewReader(first), o)
	}
	if err != nil {
		return err
	}
	u := multipartUpload{key: key}
	if u.id, err = t.core.NewMultipartUpload(ctx, t.bucket, t.prefix+key, t.putOptions(o)); err != nil {
		return err
	}
	return t.completeUpload(ctx, u, r, first)
}

// putSmall writes an object in a single, atomic request.
func (t *Target) putSmall(ctx context.Context, key string, r *bytes.Reader, o target.PutOptions) error {
	md, sha := checksums(*r)
	return t.writeIfAbsent(ctx, key, func(setCondition func(*minio.PutObjectOptions)) error {
		opts := t.putOptions(o)
		if o.Temporary && t.hasDefaultRetention(ctx) {
			t.lockBriefly(&opts)
		}
		setCondition(&opts)
		body := *r
		info, err := t.core.PutObject(ctx, t.bucket, t.prefix+key, &body, int64(body.Len()), md, sha, opts)
		if err == nil && o.Fresh {
			t.remember(key, info.VersionID)
		}
		return err
	})
}

// writeIfAbsent makes a write request that is conditional on the object not existing. Backblaze and
// some others reject the condition with 501; there, the earlier Stat has to suffice. AWS returns 409
// while another write to the same key is in progress; the request is then retried, which reveals
// how the other write ended.
func (t *Target) writeIfAbsent(ctx context.Context, key string, write func(only func(*minio.PutObjectOptions)) error) error {
	for try := 1; ; try++ {
		t.mu.Lock()
		unconditional := t.unconditional
		t.mu.Unlock()
		err := write(func(o *minio.PutObjectOptions) {
			if !unconditional {
				o.SetMatchETagExcept("*")
			}
		})
		res := minio.ToErrorResponse(err)
		switch {
		case err != nil && !unconditional && (res.StatusCode == http.StatusNotImplemented || res.Code == minio.NotImplemented):
			t.mu.Lock()
			t.unconditional = true
			t.mu.Unlock()
		case res.Code == "ConditionalRequestConflict" && try < maxConflictAttempts:
			if wait.Sleep(ctx, time.Duration(try)*200*time.Millisecond) != nil {
				return context.Cause(ctx)
			}
			t.forget(key)
			if _, err := t.Stat(ctx, key); err == nil {
				return target.ErrExists
			}
		default:
			return err
		}
	}
}

const maxConflictAttempts = 6

func (t *Target) putOptions(o target.PutOptions) minio.PutObjectOptions {
	opts := minio.PutObjectOptions{ContentType: "application/octet-stream", SendContentMd5: true}
	if t.lockMode != "" && !o.RetainUntil.IsZero() {
		opts.Mode, opts.RetainUntilDate = t.lockMode, o.RetainUntil.UTC()
	}
	return opts
}

// findUpload finds the upload that an interrupted Put left.
func (t *Target) findUpload(ctx context.Context, key string, offset int64) (multipartUpload, error) {
	all, err := t.listUploads(ctx, key)
	if err != nil {
		return multipartUpload{}, err
	}
	for _, u := range all {
		if u.key == key && u.size == offset {
			return u, nil
		}
	}
	return multipartUpload{}, i18n.Errorf("%w: offset %d of %s", target.ErrOffset, offset, key)
}

// completeUpload uploads first, if it is not nil, and the rest of r in concurrent parts, and completes
// the upload. After an error, the uploaded parts are kept so that another Put can resume.
func (t *Target) completeUpload(ctx context.Context, u multipartUpload, r io.Reader, first []byte) error {
	s := partSender{target: t, ctx: ctx, upload: u, slots: make(chan struct{}, inFlight), done: map[int]minio.CompletePart{}}
	for _, p := range u.parts {
		s.done[p.PartNumber] = minio.CompletePart{PartNumber: p.PartNumber, ETag: p.ETag}
	}
	next := len(u.parts) + 1
	if first != nil {
		s.send(next, first)
		next++
	}
	err := s.sendAll(next, r)
	s.wg.Wait()
	if err = errors.Join(err, s.err); err != nil {
		return err
	}
	parts := make([]minio.CompletePart, 0, len(s.done))
	for n := 1; n <= len(s.done); n++ {
		parts = append(parts, s.done[n])
	}
	return t.writeIfAbsent(ctx, u.key, func(setCondition func(*minio.PutObjectOptions)) error {
		var opts minio.PutObjectOptions
		setCondition(&opts)
		_, err := t.core.CompleteMultipartUpload(ctx, t.bucket, t.prefix+u.key, u.id, parts, opts)
		return err
	})
}

type partSender struct {
	target *Target
	ctx    context.Context
	upload multipartUpload
	slots  chan struct{}
	wg     sync.WaitGroup

	mu   sync.Mutex
	done map[int]minio.CompletePart
	err  error
}

// sendAll splits r into parts and sends them. After a read error, it does not send the short part.
func (s *partSender) sendAll(next int, r io.Reader) error {
	size := s.target.partSize
	if len(s.upload.parts) > 0 { // some servers require equal parts, so a resumed upload keeps its size
		size = s.upload.parts[0].Size
	}
	for ; ; next++ {
		b, err := readPart(r, size)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if len(b) > 0 {
			s.send(next, b)
		}
		if err != nil || s.failed() {
			return nil
		}
	}
}

func (s *partSender) failed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err != nil
}

// send starts uploading a part. It blocks while inFlight parts are already in progress.
func (s *partSender) send(n int, b []byte) {
	s.slots <- struct{}{}
	s.wg.Go(func() {
		defer func() { <-s.slots }()
		md, sha := checksums(*bytes.NewReader(b))
		part, err := s.target.core.PutObjectPart(s.ctx, s.target.bucket, s.target.prefix+s.upload.key, s.upload.id, n,
			bytes.NewReader(b), int64(len(b)), minio.PutObjectPartOptions{Md5Base64: md, Sha256Hex: sha})
		err = s.explainReset(err)
		s.mu.Lock()
		defer s.mu.Unlock()
		if err != nil {
			s.err = cmp.Or(s.err, err) // keep the first error; the later ones repeat it
			return
		}
		s.done[n] = minio.CompletePart{PartNumber: n, ETag: part.ETag}
	})
}

// explainReset returns the server's reason for a closed connection, if there is one. A
// server that rejects the key closes the connection while the part is still being sent,
// and its response can be lost. A request without a body receives that response.
func (s *partSender) explainReset(err error) error {
	if broken, ok := errors.AsType[*url.Error](err); !ok || broken.Timeout() {
		return err
	}
	_, listErr := s.target.core.ListObjectParts(s.ctx, s.target.bucket, s.target.prefix+s.upload.key, s.upload.id, 0, 1)
	// AccessDenied may only mean that the key is not allowed to list parts.
	if minio.ToErrorResponse(listErr).Code != minio.AccessDenied && errors.Is(s.target.wrap("list", s.upload.key, listErr), target.ErrDenied) {
		return listErr
	}
	return err
}

// readPart reads size bytes. It returns io.EOF only if r did, unlike io.ReadFull, whose
// ErrUnexpectedEOF would make a broken source look like the end of the stream. It starts with a
// small buffer, so that a small object does not allocate a whole part.
func readPart(r io.Reader, size int64) ([]byte, error) {
	b := make([]byte, min(size, 128<<10))
	for n := 0; ; {
		m, err := r.Read(b[n:])
		n += m
		if err != nil || int64(n) == size {
			return b[:n], err
		}
		if n == len(b) {
			grown := make([]byte, min(size, 8*int64(n)))
			copy(grown, b)
			b = grown
		}
	}
}

func checksums(r bytes.Reader) (md5Base64, sha256Hex string) {
	m, s := md5.New(), sha256.New()
	_, _ = r.WriteTo(io.MultiWriter(m, s)) // neither fails
	return base64.StdEncoding.EncodeToString(m.Sum(nil)), hex.EncodeToString(s.Sum(nil))
}
