// Package sftp implements a vault target on an SFTP server, such as OpenSSH. The host key is always
// verified. An object is written as .NAME.partial, synced if the server supports it, and renamed.
// An SFTP rename never replaces a file.
package sftp

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Target stores backups in a directory on another host.
type Target struct {
	name  string
	root  string
	props target.Properties
	dial  Dial

	mu  sync.Mutex
	ssh *ssh.Client
	c   *sftp.Client
}

var _ target.Target = (*Target)(nil)

// New returns a target in root, which must be an existing absolute path. It connects on first use,
// and reconnects if the connection breaks.
func New(name, root string, dial Dial, props target.Properties) (*Target, error) {
	if !path.IsAbs(root) {
		return nil, i18n.Errorf("target %s: %s is not an absolute path", name, root)
	}
	props.Immutable = false
	return &Target{name: name, root: path.Clean(root), props: props, dial: dial}, nil
}

// Close closes the connection, if there is one.
func (t *Target) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.c == nil {
		return nil
	}
	err := errors.Join(t.c.Close(), t.ssh.Close())
	t.c, t.ssh = nil, nil
	return err
}

// client returns a connected client, after checking that the root directory exists.
func (t *Target) client(ctx context.Context) (*sftp.Client, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.c != nil {
		if _, err := t.c.Stat(t.root); err == nil {
			return t.c, nil
		}
		// The connection is being replaced, so errors from closing it do not matter.
		_ = t.c.Close()
		_ = t.ssh.Close()
		t.c, t.ssh = nil, nil
	}
	conn, err := t.dial(ctx)
	if err != nil {
		return nil, err
	}
	c, err := sftp.NewClient(conn, sftp.MaxConcurrentRequestsPerFile(inFlight))
	if err != nil {
		_ = conn.Close() // the first error is the one to report
		return nil, i18n.Errorf("start SFTP: %w", err)
	}
	if _, err := c.Stat(t.root); err != nil {
		// The error from Stat is the one to report.
		_ = c.Close()
		_ = conn.Close()
		if errors.Is(err, fs.ErrNotExist) {
			err = i18n.Errorf("%w: directory %s does not exist", target.ErrAbsent, t.root)
		}
		return nil, err
	}
	t.c, t.ssh = c, conn
	go keepAlive(conn)
	return c, nil
}

// inFlight is the number of concurrent 32 KiB requests per file.
const inFlight = 32

// Name returns the target's name.
func (t *Target) Name() string { return t.name }

// Properties returns the target's properties.
func (t *Target) Properties() target.Properties { return t.props }

// Put writes an object; see target.Target.
func (t *Target) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	return t.wrap("put", key, t.put(ctx, key, r, o.Offset))
}

func (t *Target) put(ctx context.Context, key string, r io.Reader, offset int64) error {
	if err := target.CheckKey(key); err != nil {
		return err
	}
	c, err := t.client(ctx)
	if err != nil {
		return err
	}
	at := path.Join(t.root, key)
	if _, err := c.Lstat(at); err == nil {
		return target.ErrExists
	}
	if err := c.MkdirAll(path.Dir(at)); err != nil {
		return err
	}
	part := partialPath(at)
	if err := writePartial(ctx, c, part, r, offset); err != nil {
		return err
	}
	if err := c.Rename(part, at); err != nil {
		if _, there := c.Lstat(at); there == nil {
			return target.ErrExists
		}
		return err
	}
	return nil
}

// writePartial writes r to the partial file, starting at offset.
func writePartial(ctx context.Context, c *sftp.Client, part string, r io.Reader, offset int64) error {
	f, err := c.OpenFile(part, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && info.Size() < offset {
		err = target.ErrOffset
	}
	if err == nil {
		err = f.Truncate(offset)
	}
	if err == nil {
		_, err = f.Seek(offset, io.SeekStart)
	}
	if err == nil {
		// Writes are concurrent, so a failed one can leave a hole with valid data after it. Truncate
		// the file at the first failure. That is the file's current offset, not the returned count,
		// which is the number of bytes read.
		if _, err = f.ReadFromWithConcurrency(target.WithContext(ctx, r), inFlight); err != nil {
			whole, seekErr := f.Seek(0, io.SeekCurrent)
			if seekErr == nil {
				seekErr = f.Truncate(max(whole, offset))
			}
			err = errors.Join(err, seekErr)
		}
	}
	if err == nil {
		err = f.Sync()
		var status *sftp.StatusError
		if errors.As(err, &status) && status.FxCode() == sftp.ErrSSHFxOpUnsupported {
			err = nil // the server has no fsync extension; reading the data back has to suffice
		}
	}
	return errors.Join(err, f.Close())
}

// Get reads a range; see target.Target.
func (t *Target) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	f, err := t.open(ctx, key)
	if err != nil {
		return nil, t.wrap("get", key, err)
	}
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return nil, t.wrap("get", key, errors.Join(err, f.Close()))
	}
	if length < 0 {
		length = 1<<62 - 1
	}
	return struct {
		io.Reader
		io.Closer
	}{target.WithContext(ctx, io.LimitReader(f, length)), f}, nil
}

func (t *Target) open(ctx context.Context, key string) (*sftp.File, error) {
	if err := target.CheckKey(key); err != nil {
		return nil, err
	}
	c, err := t.client(ctx)
	if err != nil {
		return nil, err
	}
	f, err := c.Open(path.Join(t.root, key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, target.ErrNotFound
	}
	return f, err
}

// Stat describes one object; see target.Target.
func (t *Target) Stat(ctx context.Context, key string) (target.Object, error) {
	f, err := t.open(ctx, key)
	if err != nil {
		return target.Object{}, t.wrap("stat", key, err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = target.ErrNotFound
	}
	if err != nil {
		return target.Object{}, t.wrap("stat", key, err)
	}
	return target.Object{Key: key, Size: info.Size(), Modified: info.ModTime()}, nil
}

// List returns objects and partial uploads; see target.Target.
func (t *Target) List(ctx context.Context, prefix string) ([]target.Object, error) {
	c, err := t.client(ctx)
	if err != nil {
		return nil, t.wrap("list", prefix, err)
	}
	start := path.Join(t.root, prefix)
	if !strings.HasSuffix(prefix, "/") && prefix != "" {
		start = path.Dir(start)
	}
	var found []target.Object
	for w := c.Walk(start); w.Step(); {
		if err := errors.Join(w.Err(), ctx.Err()); err != nil {
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			return found, t.wrap("list", prefix, err)
		}
		if o, ok := t.object(w.Path(), w.Stat()); ok && strings.HasPrefix(o.Key, prefix) {
			found = append(found, o)
		}
	}
	return found, nil
}

func (t *Target) object(at string, info fs.FileInfo) (o target.Object, ok bool) {
	if !info.Mode().IsRegular() {
		return o, false
	}
	dir, name := path.Split(at)
	if strings.HasPrefix(name, ".") && strings.HasSuffix(name, partialSuffix) {
		o.Partial = true
		name = strings.TrimSuffix(name[1:], partialSuffix)
	}
	o.Key = strings.TrimPrefix(strings.TrimPrefix(path.Join(dir, name), t.root), "/")
	o.Size, o.Modified = info.Size(), info.ModTime()
	return o, target.CheckKey(o.Key) == nil
}

// Delete removes an object, its partial file, and any directories left empty; see target.Target.
func (t *Target) Delete(ctx context.Context, key string) error {
	return t.wrap("delete", key, t.remove(ctx, key))
}

func (t *Target) remove(ctx context.Context, key string) error {
	if err := target.CheckKey(key); err != nil {
		return err
	}
	c, err := t.client(ctx)
	if err != nil {
		return err
	}
	at := path.Join(t.root, key)
	for _, p := range []string{at, partialPath(at)} {
		if err := c.Remove(p); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	for dir := path.Dir(at); len(dir) > len(t.root); dir = path.Dir(dir) {
		if c.RemoveDirectory(dir) != nil { // not empty
			break
		}
	}
	return nil
}

const partialSuffix = ".partial"

func partialPath(at string) string { return path.Join(path.Dir(at), "."+path.Base(at)+partialSuffix) }

// wrap returns err as a target.Error, with a hint if the cause is a known one.
func (t *Target) wrap(op, key string, err error) error {
	if err == nil {
		return nil
	}
	e := &target.Error{Target: t.name, Op: op, Key: key, Err: err}
	withHint := func(known error, hint i18n.Text) error {
		e.Err, e.Hint = i18n.Errorf("%w: %w", known, err), hint
		return e
	}
	var hostKey *knownhosts.KeyError
	switch {
	case errors.As(err, &hostKey):
		return withHint(target.ErrDenied, i18n.Textf("the host key does not match known_hosts: find out why before you change that file"))
	case strings.Contains(err.Error(), "unable to authenticate"):
		return withHint(target.ErrDenied, i18n.Textf("the server rejected this user or key"))
	case errors.Is(err, fs.ErrPermission):
		return withHint(target.ErrDenied, i18n.Textf("give the SFTP user access to the directory %s", t.root))
	}
	// SFTP version 3 has no error code for a full disk; OpenSSH only reports "Failure".
	if free, ok := t.free(); ok && free < 1<<20 && op == "put" {
		return withHint(target.ErrFull, i18n.Textf("free up space in %s or prune the vault", t.root))
	}
	return e
}

// free returns the free space in bytes. It needs OpenSSH's statvfs extension.
func (t *Target) free() (uint64, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.c == nil {
		return 0, false
	}
	st, err := t.c.StatVFS(t.root)
	if err != nil {
		return 0, false
	}
	return st.Frsize * st.Bavail, true
}
