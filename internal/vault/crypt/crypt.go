// Package crypt compresses and encrypts a backup's parts as streams. It applies zstd and then age,
// so that the standard age and zstd tools can read the result.
package crypt

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Recipient is a public key or passphrase that a backup is encrypted for.
type Recipient struct {
	age.Recipient
	Fingerprint string // identifies the recipient in a manifest without revealing it
}

// ParseRecipient parses an age recipient (age1…) or an SSH public key (ssh-ed25519, ssh-rsa).
func ParseRecipient(s string) (Recipient, error) {
	s = strings.TrimSpace(s)
	sum := sha256.Sum256([]byte(s))
	r := Recipient{Fingerprint: hex.EncodeToString(sum[:8])}
	var err error
	if strings.HasPrefix(s, "ssh-") {
		r.Recipient, err = agessh.ParseRecipient(s)
	} else {
		var all []age.Recipient
		if all, err = age.ParseRecipients(strings.NewReader(s)); err == nil {
			r.Recipient = all[0]
		}
	}
	if err != nil {
		return Recipient{}, i18n.Errorf("parse recipient: %w", err)
	}
	return r, nil
}

// Passphrase returns a recipient for a passphrase. age requires it to be the only recipient.
// Decryption deliberately takes about a second.
func Passphrase(text string) (Recipient, error) {
	r, err := age.NewScryptRecipient(text)
	if err != nil {
		return Recipient{}, i18n.Errorf("read passphrase: %w", err)
	}
	return Recipient{Recipient: r, Fingerprint: "passphrase"}, nil
}

// ParseIdentities parses an age identity file or an SSH private key.
func ParseIdentities(b []byte) ([]age.Identity, error) {
	if bytes.Contains(b, []byte("-----BEGIN")) {
		id, err := agessh.ParseIdentity(b)
		if err != nil {
			return nil, i18n.Errorf("parse identity: %w", err)
		}
		return []age.Identity{id}, nil
	}
	ids, err := age.ParseIdentities(bytes.NewReader(b))
	if err != nil {
		return nil, i18n.Errorf("parse identity: %w", err)
	}
	return ids, nil
}

// PassphraseIdentity returns the identity that decrypts data encrypted for Passphrase(text).
func PassphraseIdentity(text string) (age.Identity, error) {
	id, err := age.NewScryptIdentity(text)
	if err != nil {
		return nil, i18n.Errorf("read passphrase: %w", err)
	}
	return id, nil
}

// Fingerprints returns the fingerprints of the recipients.
func Fingerprints(rs []Recipient) []string {
	var all []string
	for _, r := range rs {
		all = append(all, r.Fingerprint)
	}
	return all
}

func ageRecipients(rs []Recipient) (all []age.Recipient) {
	for _, r := range rs {
		all = append(all, r.Recipient)
	}
	return all
}

// Writer compresses and encrypts a stream.
type Writer struct {
	plain  *trailerDigest
	sealed *digestWriter
	zstd   *zstd.Encoder
	age    io.WriteCloser // nil if the stream is not encrypted
	// packed counts the compressed bytes. frames has their number at the end of each full frame.
	packed  *countingWriter
	frames  []int64
	inFrame int
}

// NewWriter returns a Writer that writes to dst. Without recipients the data is only compressed;
// the caller must make sure that this is intended. Close ends the stream but does not close dst.
func NewWriter(dst io.Writer, recipients []Recipient) (*Writer, error) {
	w := &Writer{plain: newTrailerDigest(), sealed: newDigestWriter(dst)}
	var inner io.Writer = w.sealed
	if len(recipients) > 0 {
		a, err := age.Encrypt(w.sealed, ageRecipients(recipients)...)
		if err != nil {
			return nil, i18n.Errorf("encrypt: %w", err)
		}
		w.age, inner = a, a
	}
	w.packed = &countingWriter{dst: inner}
	// Two workers and a 4 MiB window keep memory bounded, and zstd -d works without --long.
	z, err := zstd.NewWriter(w.packed, zstd.WithEncoderConcurrency(2), zstd.WithWindowSize(4<<20), zstd.WithEncoderCRC(true))
	if err != nil {
		return nil, i18n.Errorf("encrypt: %w", err)
	}
	w.zstd = z
	return w, nil
}

// Write compresses and encrypts p.
func (w *Writer) Write(p []byte) (written int, _ error) {
	w.plain.add(p)
	for written < len(p) {
		if w.inFrame == FrameSize {
			if err := w.zstd.Close(); err != nil {
				return written, err
			}
			w.frames, w.inFrame = append(w.frames, w.packed.n), 0
			w.zstd.Reset(w.packed)
		}
		n, err := w.zstd.Write(p[written:min(len(p), written+FrameSize-w.inFrame)])
		if written, w.inFrame = written+n, w.inFrame+n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// Frames returns the offsets in the compressed stream at which the frames after the first one start.
func (w *Writer) Frames() []int64 { return w.frames }

// Close ends the stream. The digests are final only after Close.
func (w *Writer) Close() error {
	w.plain.finish()
	err := w.zstd.Close()
	if w.age != nil {
		err = errors.Join(err, w.age.Close())
	}
	return err
}

// Plain returns the digest of the input.
func (w *Writer) Plain() catalog.Digest { return w.plain.digest() }

// HasTrailer reports whether the input ended with the SHA-256 of the rest, as an etcd snapshot does.
func (w *Writer) HasTrailer() bool { return w.plain.matches }

// Sealed returns the digest of the compressed and encrypted output.
func (w *Writer) Sealed() catalog.Digest { return w.sealed.digest() }

// Encoding returns the transformations in the order they were applied.
func (w *Writer) Encoding() []string {
	if w.age == nil {
		return []string{"zstd"}
	}
	return []string{"zstd", "age"}
}

// ErrKey means that none of the identities can decrypt the data.
var ErrKey = i18n.Errorf("none of the keys can decrypt this backup")

// NewReader returns a reader for a part's plaintext. The size and digest are checked at the end,
// so the data is only verified once Read has returned io.EOF. Close src before the reader, whose
// Close waits for goroutines that read from src.
func NewReader(src io.Reader, part catalog.Part, identities []age.Identity) (io.ReadCloser, error) {
	opened, err := Unverified(src, part, identities)
	if err != nil {
		return nil, err
	}
	return &reader{src: opened, part: part, sum: newDigestWriter(io.Discard)}, nil
}

// Unverified is like NewReader, for callers that hash the plaintext anyway. The caller must compare
// the result with part.Plain before it trusts any of the data. The stream implements io.WriterTo,
// which copies less than Read.
func Unverified(src io.Reader, part catalog.Part, identities []age.Identity) (Stream, error) {
	var stages Closers
	fail := func(err error) (Stream, error) { return nil, errors.Join(err, stages.Close()) }
	for _, encoding := range slices.Backward(part.Encoding) {
		switch encoding {
		case "age":
			opened, err := age.Decrypt(src, identities...)
			if _, noMatch := errors.AsType[*age.NoIdentityMatchError](err); noMatch || len(identities) == 0 {
				return fail(i18n.Errorf("decrypt %s: %w: use the private key of a recipient listed in the manifest", part.Name, ErrKey))
			}
			if err != nil {
				return fail(i18n.Errorf("decrypt %s: %w", part.Name, err))
			}
			a := newReadAhead(opened)
			src, stages = a, append(stages, a)
		case "zstd":
			// Skip zstd's checksum: the digest of the plaintext is a stronger check.
			z, err := zstd.NewReader(src, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20), zstd.IgnoreChecksum(true))
			if err != nil {
				return fail(i18n.Errorf("decompress %s: %w", part.Name, err))
			}
			a := newReadAhead(z)
			src, stages = a, append(stages, a, z.IOReadCloser())
		default:
			return fail(i18n.Errorf("open %s: unknown encoding %q; upgrade salvor", part.Name, encoding))
		}
	}
	if len(stages) == 0 { // the part has no encoding
		a := newReadAhead(src)
		src, stages = a, append(stages, a)
	}
	return &unverified{src: src, stages: stages, name: part.Name}, nil
}

// Stream is a part's plaintext.
type Stream interface {
	io.ReadCloser
	io.WriterTo
}

// unverified is a Stream that adds the part's name to errors.
type unverified struct {
	src    io.Reader
	stages Closers
	name   string
}

func (u *unverified) Read(p []byte) (int, error) {
	n, err := u.src.Read(p)
	return n, u.explain(err)
}

func (u *unverified) WriteTo(w io.Writer) (int64, error) {
	n, err := io.Copy(w, u.src) // uses readAhead.WriteTo
	return n, u.explain(err)
}

func (u *unverified) explain(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return i18n.Errorf("read %s: %w", u.name, err)
}

func (u *unverified) Close() error { return u.stages.Close() }

// reader hashes the plaintext and verifies it at EOF.
type reader struct {
	src  io.ReadCloser
	part catalog.Part
	sum  *digestWriter
}

// Closers are the stages of a stream, in the order in which data flows through them.
type Closers []io.Closer

// Close closes every stage, starting with the source.
func (c Closers) Close() error {
	var errs []error
	for _, one := range c {
		errs = append(errs, one.Close())
	}
	return errors.Join(errs...)
}

// ErrDigest means that the data was decrypted but does not match the manifest's digest.
var ErrDigest = i18n.Errorf("data does not match the manifest")

func (r *reader) Read(p []byte) (int, error) {
	n, err := r.src.Read(p)
	_, _ = r.sum.Write(p[:n]) // cannot fail: it writes to io.Discard
	if r.sum.n > r.part.Plain.Size {
		return 0, i18n.Errorf("read %s: %w: longer than %d {byte|bytes}", r.part.Name, ErrDigest, r.part.Plain.Size)
	}
	if errors.Is(err, io.EOF) {
		if got := r.sum.digest(); got != r.part.Plain {
			return n, i18n.Errorf("read %s: %w: got %d {byte|bytes} with SHA-256 %s", r.part.Name, ErrDigest, got.Size, got.SHA256)
		}
		return n, io.EOF
	}
	return n, err
}

func (r *reader) Close() error { return r.src.Close() }

// digestWriter is a writer that counts and hashes the bytes that it forwards.
type digestWriter struct {
	dst io.Writer
	h   hash.Hash
	n   int64
}

func newDigestWriter(dst io.Writer) *digestWriter { return &digestWriter{dst: dst, h: sha256.New()} }

func (s *digestWriter) Write(p []byte) (int, error) {
	n, err := s.dst.Write(p)
	s.h.Write(p[:n])
	s.n += int64(n)
	return n, err
}

func (s *digestWriter) digest() catalog.Digest {
	return catalog.Digest{Size: s.n, SHA256: hex.EncodeToString(s.h.Sum(nil))}
}
