// Package target defines the interface of a storage location for backups. Its implementations
// (local and remote directory, S3, SFTP and removable media) all pass the conformance suite
// in targettest.
//
// Every object in a vault is written once and never replaced. This makes it safe to use object
// lock, to have several writers, and to always read an object's oldest version.
package target

import (
	"context"
	"io"
	"path"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Target is a storage location for backups. It is safe for concurrent use. Creating a Target does
// no I/O, so an unreachable one fails on its first use.
type Target interface {
	// Name returns the target's name in salvor.yaml, which is unique within a vault.
	Name() string
	// Properties returns the target's configured properties.
	Properties() Properties
	// Put writes an object atomically and durably. It returns ErrExists if the object exists.
	// A failed Put may leave a partial upload, which List shows and Delete removes. A Put with the
	// partial's size as Offset resumes it, and a Put with Offset zero starts over. r supplies the
	// data from Offset on, and is read once.
	Put(ctx context.Context, key string, r io.Reader, o PutOptions) error
	// Get reads length bytes from offset, or to the end if length is negative.
	// A range past the end is truncated. Errors may also surface while reading.
	Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error)
	// Stat describes a complete object, or returns ErrNotFound.
	Stat(ctx context.Context, key string) (Object, error)
	// List returns the complete and partial objects whose keys start with prefix, in no particular
	// order. The prefix is a directory with a trailing slash, a key, or "".
	List(ctx context.Context, prefix string) ([]Object, error)
	// Delete removes all versions of an object and its partial upload. A missing object is not an
	// error. A locked object is kept, and Delete returns ErrLocked.
	Delete(ctx context.Context, key string) error
}

// Retainer is a target that can extend an object's lock. It never shortens one.
type Retainer interface {
	Retain(ctx context.Context, key string, until time.Time) error
}

// Presigner is a target that can let another machine read one object for a while, without credentials.
type Presigner interface {
	Presign(ctx context.Context, key string, valid time.Duration) (url string, err error)
}

// Properties classify a target for the 3-2-1 rule.
type Properties struct {
	Media     string // the kind of storage, such as "disk", "object" or "tape"; each value counts as one medium
	Offsite   bool   // at a different site than the cluster
	Offline   bool   // out of reach of an attacker who controls the network
	Absent    bool   // usually unavailable, so copies are made when it appears
	Immutable bool   // object lock prevents deletion, even by the owner
}

// Object is a stored object or a partial upload.
type Object struct {
	Key      string
	Size     int64 // bytes
	Modified time.Time
	Partial  bool
}

// PutOptions control how an object is written.
type PutOptions struct {
	Offset      int64     // where r starts: the size of the partial upload, as reported by List
	RetainUntil time.Time // when the object lock expires, if supported; zero uses the target's default
	Temporary   bool      // the object will be deleted soon, so the target's default retention must not apply
	Fresh       bool      // the key has never been used, so the target can skip the request that checks for it
}

// Errors that targets return, wrapped in an Error. Any other error means that the target is down.
var (
	ErrNotFound = i18n.Errorf("not found")
	ErrExists   = i18n.Errorf("already exists, and vault objects are never replaced")
	ErrAbsent   = i18n.Errorf("medium is not present")
	ErrFull     = i18n.Errorf("no space left")
	ErrReadOnly = i18n.Errorf("read-only")
	ErrDenied   = i18n.Errorf("access denied")
	ErrLocked   = i18n.Errorf("locked against deletion")
	ErrOffset   = i18n.Errorf("no partial upload of that size")
)

// Error is the error type of all targets.
type Error struct {
	Target, Op, Key string
	Hint            i18n.Text // what the operator can do; may be zero
	Err             error
}

// Text returns the operation, key, target and cause, followed by the hint.
func (e *Error) Text() i18n.Text {
	if e.Hint.IsZero() {
		return i18n.Textf("%s %s on target %s: %v", e.Op, e.Key, e.Target, e.Err)
	}
	return i18n.Textf("%s %s on target %s: %v (%s)", e.Op, e.Key, e.Target, e.Err, e.Hint)
}

func (e *Error) Error() string { return e.Text().String() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// CheckKey returns an error unless key is a clean relative path of safe characters. No element may
// start with a dot, because targets reserve such names for themselves.
func CheckKey(key string) error {
	if key == "" || len(key) > 512 || path.Clean(key) != key || path.IsAbs(key) {
		return i18n.Errorf("invalid object key %q", key)
	}
	for _, part := range strings.Split(key, "/") {
		if part[0] == '.' || strings.Trim(part, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.+=") != "" {
			return i18n.Errorf("invalid object key %q", key)
		}
	}
	return nil
}

// Partial returns the size of a key's partial upload, or zero if there is none.
func Partial(ctx context.Context, t Target, key string) (int64, error) {
	found, err := t.List(ctx, key)
	if err != nil {
		return 0, err
	}
	for _, o := range found {
		if o.Key == key && o.Partial {
			return o.Size, nil
		}
	}
	return 0, nil
}

// ReadAll reads a small object. It fails if the object is larger than limit bytes.
func ReadAll(ctx context.Context, t Target, key string, limit int64) ([]byte, error) {
	r, err := t.Get(ctx, key, 0, limit+1)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	switch {
	case err != nil:
		return nil, i18n.Errorf("read %s on target %s: %w", key, t.Name(), err)
	case int64(len(b)) > limit:
		return nil, i18n.Errorf("read %s on target %s: object is larger than %d {byte|bytes}", key, t.Name(), limit)
	}
	return b, nil
}

// WithContext returns a reader that fails once ctx is done.
func WithContext(ctx context.Context, r io.Reader) io.Reader { return reader{ctx, r} }

type reader struct {
	ctx context.Context
	r   io.Reader
}

func (r reader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.r.Read(p)
}
