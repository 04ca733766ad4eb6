// Package dir implements a vault target in a local directory, such as a second disk or an NFS
// mount. Each object is a file. It is written as .NAME.partial, synced, and renamed without
// replacing an existing file.
package dir

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Target stores backups in a directory.
type Target struct {
	name  string
	root  string
	props target.Properties
}

var _ target.Target = (*Target)(nil)

// New returns a target in root, which must be an absolute path. The directory is never created,
// because a missing one usually means that a disk is not mounted.
func New(name, root string, props target.Properties) (*Target, error) {
	if !filepath.IsAbs(root) {
		return nil, i18n.Errorf("target %s: %s is not an absolute path", name, root)
	}
	props.Immutable = false // anyone who can write to the directory can also delete from it
	return &Target{name: name, root: root, props: props}, nil
}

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
	if err := t.checkRoot(); err != nil {
		return err
	}
	path := filepath.Join(t.root, key)
	if _, err := os.Lstat(path); err == nil {
		return target.ErrExists
	}
	if err := durable.MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	part := partialPath(path)
	if err := writePartial(ctx, part, r, offset); err != nil {
		return err
	}
	if err := commit(part, path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

// commit renames the partial file to path. It does not replace an existing file, except on file
// systems without RENAME_NOREPLACE, such as FAT and some network file systems.
func commit(part, path string) error {
	err := unix.Renameat2(unix.AT_FDCWD, part, unix.AT_FDCWD, path, unix.RENAME_NOREPLACE)
	switch {
	case errors.Is(err, unix.EEXIST):
		return target.ErrExists
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EOPNOTSUPP):
		return os.Rename(part, path)
	}
	return err
}

// writePartial writes r to the partial file, starting at offset. It syncs the file and evicts it
// from the page cache, so that verification reads from the disk.
func writePartial(ctx context.Context, part string, r io.Reader, offset int64) error {
	f, err := os.OpenFile(part, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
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
		size := 1 << 20
		if known, ok := r.(interface{ Len() int }); ok {
			size = min(size, known.Len()+1)
		}
		_, err = io.CopyBuffer(struct{ io.Writer }{f}, target.WithContext(ctx, r), make([]byte, size))
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		// This is only a hint. If the kernel ignores it, verification reads from the cache.
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	}
	return errors.Join(err, f.Close())
}

// Get reads a range; see target.Target.
func (t *Target) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	f, err := t.open(key)
	if err != nil {
		return nil, t.wrap("get", key, err)
	}
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return nil, t.wrap("get", key, errors.Join(err, f.Close()))
	}
	r := target.WithContext(ctx, f)
	if length >= 0 {
		r = io.LimitReader(r, length)
	}
	return struct {
		io.Reader
		io.Closer
	}{r, &evictOnClose{f, offset, max(length, 0)}}, nil
}

// evictOnClose closes a file and advises the kernel to drop the range that was read from the page
// cache. The range is read only once, and the host's workloads need the cache more.
type evictOnClose struct {
	f              *os.File
	offset, length int64 // a length of zero extends to the end of the file
}

func (p *evictOnClose) Close() error {
	_ = unix.Fadvise(int(p.f.Fd()), p.offset, p.length, unix.FADV_DONTNEED)
	return p.f.Close()
}

func (t *Target) open(key string) (*os.File, error) {
	if err := target.CheckKey(key); err != nil {
		return nil, err
	}
	if err := t.checkRoot(); err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join(t.root, key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, target.ErrNotFound
	}
	return f, err
}

// Stat describes one object; see target.Target.
func (t *Target) Stat(_ context.Context, key string) (target.Object, error) {
	f, err := t.open(key)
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
	var found []target.Object
	err := t.checkRoot()
	if err == nil {
		start := filepath.Join(t.root, filepath.FromSlash(prefix))
		if !strings.HasSuffix(prefix, "/") && prefix != "" {
			start = filepath.Dir(start)
		}
		err = filepath.WalkDir(start, func(path string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return nil // deleted in the meantime, or nothing has this prefix
			}
			if err == nil {
				err = ctx.Err()
			}
			if err != nil || d.IsDir() {
				return err
			}
			o, ok, err := t.object(path, d)
			if ok && strings.HasPrefix(o.Key, prefix) {
				found = append(found, o)
			}
			return err
		})
	}
	return found, t.wrap("list", prefix, err)
}

// object describes a file for List. ok is false if the file does not belong to the vault.
func (t *Target) object(path string, d fs.DirEntry) (o target.Object, ok bool, err error) {
	dir, name := filepath.Split(path)
	if strings.HasPrefix(name, ".") && strings.HasSuffix(name, partialSuffix) {
		o.Partial = true
		name = strings.TrimSuffix(name[1:], partialSuffix)
	}
	rel, err := filepath.Rel(t.root, filepath.Join(dir, name))
	if err != nil {
		return o, false, err
	}
	o.Key = filepath.ToSlash(rel)
	if target.CheckKey(o.Key) != nil || !d.Type().IsRegular() {
		return o, false, nil
	}
	info, err := d.Info()
	if errors.Is(err, fs.ErrNotExist) {
		return o, false, nil
	}
	if err != nil {
		return o, false, err
	}
	o.Size, o.Modified = info.Size(), info.ModTime()
	return o, true, nil
}

// Delete removes an object, its partial file, and any directories left empty; see target.Target.
func (t *Target) Delete(_ context.Context, key string) error {
	return t.wrap("delete", key, t.remove(key))
}

func (t *Target) remove(key string) error {
	if err := target.CheckKey(key); err != nil {
		return err
	}
	if err := t.checkRoot(); err != nil {
		return err
	}
	path := filepath.Join(t.root, key)
	for _, p := range []string{path, partialPath(path)} {
		if err := os.Remove(p); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	dir := filepath.Dir(path)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := durable.SyncDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for ; dir != t.root && len(dir) > len(t.root); dir = filepath.Dir(dir) {
		if os.Remove(dir) != nil { // not empty
			break
		}
	}
	return nil
}

// checkRoot returns an error unless the root is a directory.
func (t *Target) checkRoot() error {
	info, err := os.Stat(t.root)
	if errors.Is(err, fs.ErrNotExist) {
		return i18n.Errorf("%w: directory %s does not exist", target.ErrAbsent, t.root)
	}
	if err == nil && !info.IsDir() {
		err = i18n.Errorf("%s is not a directory", t.root)
	}
	return err
}

const partialSuffix = ".partial"

func partialPath(path string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+partialSuffix)
}

// wrap returns err as a target.Error, with a hint if the cause is a known one.
func (t *Target) wrap(op, key string, err error) error {
	if err == nil {
		return nil
	}
	e := &target.Error{Target: t.name, Op: op, Key: key, Err: err}
	withHint := func(known error, hint i18n.Text) *target.Error {
		e.Err, e.Hint = i18n.Errorf("%w: %w", known, err), hint
		return e
	}
	switch {
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return withHint(target.ErrFull, i18n.Textf("free up space in %s or prune the vault", t.root))
	case errors.Is(err, unix.EROFS):
		return withHint(target.ErrReadOnly, i18n.Textf("mount %s read-write; if the disk became read-only by itself, it may be failing, so check the kernel log", t.root))
	case errors.Is(err, fs.ErrPermission):
		return withHint(target.ErrDenied, i18n.Textf("give this user access to the directory %s", t.root))
	}
	return e
}
