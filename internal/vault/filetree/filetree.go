// Package filetree stores a target's objects as files below a root directory. It is the part that
// the dir, media and sftp targets share; each supplies its file system. An object is written as
// .NAME.partial, synced, and renamed without replacing an existing file.
package filetree

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Backend connects to the file system that holds a root directory.
type Backend interface {
	// Connect returns the file system, or target.ErrAbsent if root does not exist. It is called for
	// every operation.
	Connect(ctx context.Context, root string) (FS, error)
	// Explain returns what the operator can do about a failed operation, and the error of package
	// target that describes it. Both are zero if the cause is not a known one.
	Explain(root, op string, err error) (hint i18n.Text, kind error)
}

// FS is a file system. All names are absolute paths.
type FS interface {
	Lstat(name string) (fs.FileInfo, error)
	// Walk visits a file or directory tree, as filepath.Walk does.
	Walk(start string, visit filepath.WalkFunc) error
	// OpenRange opens a file of which the caller will read this range. A negative length extends to
	// the end of the file.
	OpenRange(name string, offset, length int64) (File, error)
	// OpenPartial opens a file for writing, and creates it and its directories if necessary.
	OpenPartial(name string) (Partial, error)
	// Commit renames a partial file durably, or returns target.ErrExists.
	Commit(partial, name string) error
	Remove(name string) error
	// RemoveDirectory removes a directory if it is empty.
	RemoveDirectory(name string) error
	// SyncDirectory makes the removal of files durable, if the file system can.
	SyncDirectory(name string) error
}

// File is an open file.
type File interface {
	fs.File
	io.Seeker
}

// Partial is the file of an upload that is in progress.
type Partial interface {
	File
	Truncate(size int64) error
	// Append writes r at offset, which is the file's size and position, and syncs the file. After a
	// failure, the file must hold a prefix of the data, so that the upload can be resumed.
	Append(ctx context.Context, r io.Reader, offset int64) error
}

// Target implements target.Target.
type Target struct {
	name    string
	root    string
	props   target.Properties
	backend Backend
}

var _ target.Target = (*Target)(nil)

// New returns a target in root, which must be an absolute path. The directory is never created,
// because a missing one usually means that a disk is not mounted.
func New(name, root string, props target.Properties, backend Backend) (*Target, error) {
	if !path.IsAbs(root) {
		return nil, i18n.Errorf("target %s: %s is not an absolute path", name, root)
	}
	props.Immutable = false // anyone who can write to the directory can also delete from it
	return &Target{name: name, root: path.Clean(root), props: props, backend: backend}, nil
}

// Name returns the target's name.
func (t *Target) Name() string { return t.name }

// Properties returns the target's properties.
func (t *Target) Properties() target.Properties { return t.props }

// Space describes the file system, if the backend can; see diskspace.Measurer.
func (t *Target) Space(context.Context) (diskspace.Space, error) {
	if b, ok := t.backend.(interface {
		Space(root string) (diskspace.Space, error)
	}); ok {
		return b.Space(t.root)
	}
	return diskspace.Space{}, errors.ErrUnsupported
}

// withFile calls do with the file system and the path of an object.
func (t *Target) withFile(ctx context.Context, op, key string, do func(files FS, name string) error) (err error) {
	defer logging.Trace(ctx, "vault request", "target", t.name, "op", op, "key", key)(&err)
	if err := target.CheckKey(key); err != nil {
		return t.wrap(op, key, err)
	}
	files, err := t.backend.Connect(ctx, t.root)
	if err == nil {
		err = do(files, path.Join(t.root, key))
	}
	return t.wrap(op, key, err)
}

// Put writes an object; see target.Target.
func (t *Target) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	return t.withFile(ctx, "put", key, func(files FS, name string) error {
		if _, err := files.Lstat(name); err == nil {
			return target.ErrExists
		}
		f, err := files.OpenPartial(partialPath(name))
		if err != nil {
			return err
		}
		if err = resumeAt(f, o.Offset); err == nil {
			err = f.Append(ctx, r, o.Offset)
		}
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
		return files.Commit(partialPath(name), name)
	})
}

// resumeAt discards whatever follows offset in a partial file, and seeks there.
func resumeAt(f Partial, offset int64) error {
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
	return err
}

// Get reads a range; see target.Target.
func (t *Target) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	f, err := t.open(ctx, "get", key, offset, length)
	if err != nil {
		return nil, err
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
	}{r, f}, nil
}

func (t *Target) open(ctx context.Context, op, key string, offset, length int64) (f File, err error) {
	err = t.withFile(ctx, op, key, func(files FS, name string) error {
		if f, err = files.OpenRange(name, offset, length); errors.Is(err, fs.ErrNotExist) {
			return target.ErrNotFound
		}
		return err
	})
	return f, err
}

// Stat describes one object; see target.Target.
func (t *Target) Stat(ctx context.Context, key string) (target.Object, error) {
	f, err := t.open(ctx, "stat", key, 0, 0)
	if err != nil {
		return target.Object{}, err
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
func (t *Target) List(ctx context.Context, prefix string) (found []target.Object, err error) {
	defer logging.Trace(ctx, "vault request", "target", t.name, "op", "list", "key", prefix)(&err)
	files, err := t.backend.Connect(ctx, t.root)
	if err != nil {
		return nil, t.wrap("list", prefix, err)
	}
	start := path.Join(t.root, prefix)
	if !strings.HasSuffix(prefix, "/") && prefix != "" { // the prefix ends within a file name
		start = path.Dir(start)
	}
	err = files.Walk(start, func(name string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // deleted in the meantime, or nothing has this prefix
		}
		if err != nil {
			return err
		}
		if o, ok := t.object(name, info); ok && strings.HasPrefix(o.Key, prefix) {
			found = append(found, o)
		}
		return ctx.Err()
	})
	return found, t.wrap("list", prefix, err)
}

// object describes a file for List. ok is false if the file does not belong to the vault.
func (t *Target) object(name string, info fs.FileInfo) (o target.Object, ok bool) {
	dir, base := path.Split(name)
	if strings.HasPrefix(base, ".") && strings.HasSuffix(base, partialSuffix) {
		o.Partial = true
		base = strings.TrimSuffix(base[1:], partialSuffix)
	}
	o.Key = strings.TrimPrefix(strings.TrimPrefix(path.Join(dir, base), t.root), "/")
	o.Size, o.Modified = info.Size(), info.ModTime()
	return o, info.Mode().IsRegular() && target.CheckKey(o.Key) == nil
}

// Delete removes an object, its partial file, and any directories left empty; see target.Target.
func (t *Target) Delete(ctx context.Context, key string) error {
	return t.withFile(ctx, "delete", key, func(files FS, name string) error {
		for _, p := range []string{name, partialPath(name)} {
			if err := files.Remove(p); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		if err := files.SyncDirectory(path.Dir(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for dir := path.Dir(name); len(dir) > len(t.root); dir = path.Dir(dir) {
			if files.RemoveDirectory(dir) != nil { // not empty
				break
			}
		}
		return nil
	})
}

const partialSuffix = ".partial"

func partialPath(name string) string {
	return path.Join(path.Dir(name), "."+path.Base(name)+partialSuffix)
}

// wrap returns err as a target.Error, with a hint if the cause is a known one.
func (t *Target) wrap(op, key string, err error) error {
	if _, wrapped := errors.AsType[*target.Error](err); err == nil || wrapped {
		return err
	}
	hint, kind := t.backend.Explain(t.root, op, err)
	if kind != nil {
		err = i18n.Errorf("%w: %w", kind, err)
	}
	return &target.Error{Target: t.name, Op: op, Key: key, Err: err, Hint: hint}
}
