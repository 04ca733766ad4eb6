package raftlog

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/target"
)

const (
	// requestLimit is the timeout for one listing or one segment transfer.
	requestLimit = time.Minute
	// maxSegment limits what is read into memory. No agent writes a segment this large.
	maxSegment = 128 << 20
)

// Store is one cluster's shipped log on the targets of a vault. It is safe for concurrent use.
type Store struct {
	Cluster string // the cluster's name
	Targets []target.Target
	Trusted []ed25519.PublicKey
	// Prepared rejects a target that is not initialized, such as an empty mount point.
	Prepared func(context.Context, target.Target) error
	// Signer and Encrypter are required for writing.
	Signer    ed25519.PrivateKey
	Encrypter *crypt.Encrypter
	// LockFor is the object lock period of final segments, on targets that support it.
	LockFor time.Duration

	// replacements maps the location of a segment that cannot be used as a whole to the Segments
	// to use instead.
	replacements sync.Map
	unmerged     unmerged
}

type location struct{ target, key string }

func (s Segment) location() location { return location{s.Target.Name(), s.Key} }

func (s *Store) prefix() string {
	if catalog.CheckName(s.Cluster) != nil { // the name cannot be part of a key
		return "log/" + digest([]byte(s.Cluster))[:16] + "/"
	}
	return "log/" + s.Cluster + "/"
}

// List returns the segments on a target. Entries that were found damaged count as missing.
func (s *Store) List(ctx context.Context, t target.Target) (Segments, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	if err := s.Prepared(ctx, t); err != nil {
		return nil, err
	}
	objects, err := t.List(ctx, s.prefix())
	if err != nil {
		return nil, err
	}
	var all Segments
	for _, o := range objects {
		if one, ok := parseName(t, s.prefix(), o); ok && !o.Partial {
			all = append(all, one)
		}
	}
	return s.Readable(all), nil
}

// ListAll lists all targets concurrently. down has an error for each that failed or timed out.
func (s *Store) ListAll(ctx context.Context) (all Segments, down map[string]error) {
	type answer struct {
		target string
		found  Segments
		err    error
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	answers := make(chan answer, len(s.Targets))
	down = map[string]error{}
	for _, t := range s.Targets {
		down[t.Name()] = i18n.Errorf("target %s is not responding", t.Name())
		go func() {
			found, err := s.List(ctx, t)
			answers <- answer{t.Name(), found, err}
		}()
	}
	for range s.Targets {
		select {
		case a := <-answers:
			all = append(all, a.found...)
			down[a.target] = a.err
			if a.err == nil {
				delete(down, a.target)
			}
		case <-ctx.Done():
		}
	}
	all.sort()
	return all, down
}

// Put stores entries as one segment and verifies it. The caller sets Timeline,
// Prev, Gap and Marks in the header; Put returns it with the other fields filled in.
func (s *Store) Put(ctx context.Context, t target.Target, h Header, entries []Entry) (Header, error) {
	h.Cluster = s.Cluster
	b, err := encode(&h, entries, s.Encrypter, s.Signer)
	if err != nil {
		return h, err
	}
	one := Segment{Target: t, Timeline: h.Timeline, Span: Span{h.First, h.Last}}
	for _, m := range h.Marks {
		one.widen(m.At)
	}
	return h, s.put(ctx, one, b)
}

// put stores a segment's bytes under a new key and reads them back. After a failure, it deletes them.
// A bucket verifies the checksums of an upload itself, so there only merged segments are read back.
func (s *Store) put(ctx context.Context, segment Segment, b []byte) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	t, key := segment.Target, segment.newKey(s.prefix())
	// A disk can be unmounted at any time. A bucket cannot, and each request to it costs money.
	_, bucket := t.(target.Retainer)
	if !bucket {
		if err := s.Prepared(ctx, t); err != nil {
			return err
		}
	}
	o := target.PutOptions{Fresh: true, Temporary: segment.Level < Final}
	if segment.Level == Final && s.usesObjectLock(t) {
		o.RetainUntil = time.Now().Add(s.LockFor)
	}
	err := t.Put(ctx, key, bytes.NewReader(b), o)
	if err == nil && bucket && segment.Level == Shipped {
		s.unmerged.add(location{t.Name(), key}, b)
	} else if err == nil {
		err = readBack(ctx, t, key, b)
	}
	if err != nil {
		_ = t.Delete(ctx, key) // best effort: Drop eventually removes whatever remains
	}
	return err
}

func (s *Store) usesObjectLock(t target.Target) bool {
	return t.Properties().Immutable && s.LockFor > 0
}

func readBack(ctx context.Context, t target.Target, key string, want []byte) error {
	got, err := target.ReadAll(ctx, t, key, maxSegment)
	if err != nil {
		return i18n.Errorf("read back: %w", err)
	}
	if !bytes.Equal(got, want) {
		return i18n.Errorf("read back %s on target %s: data differs from what was written", key, t.Name())
	}
	return nil
}

// Headers reads and verifies a segment and returns its headers. It needs no private key.
func (s *Store) Headers(ctx context.Context, segment Segment) ([]Header, error) {
	_, blocks, err := s.fetch(ctx, segment)
	if err != nil {
		return nil, err
	}
	return headersOf(blocks), nil
}

func headersOf(blocks []block) (all []Header) {
	for _, k := range blocks {
		all = append(all, k.Header)
	}
	return all
}

// fetch reads and verifies a segment. With ErrBad it returns the blocks that are intact.
func (s *Store) fetch(ctx context.Context, segment Segment) ([]byte, []block, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	b, err := target.ReadAll(ctx, segment.Target, segment.Key, maxSegment)
	if err != nil {
		return nil, nil, err
	}
	blocks, err := s.verify(segment, b)
	if errors.Is(err, catalog.ErrKey) {
		err = i18n.Errorf("%w; vault.trusted must list the keys of all agents", err)
	}
	if err != nil {
		err = i18n.Errorf("read %s on target %s: %w: %w", segment.Key, segment.Target.Name(), ErrBad, err)
		s.replacements.Store(segment.location(), intactParts(segment, blocks))
	}
	return b, blocks, err
}
