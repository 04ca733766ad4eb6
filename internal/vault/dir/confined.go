package dir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/vault/filetree"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// NewConfined is like New, but the target follows no symbolic link out of root. It is for serving
// the directory to other machines.
func NewConfined(name, root string) (*filetree.Target, error) {
	return filetree.New(name, root, target.Properties{}, confinedBackend{NewBackend()})
}

type confinedBackend struct{ Backend }

func (b confinedBackend) Connect(ctx context.Context, root string) (filetree.FS, error) {
	_, err := b.Backend.Connect(ctx, root)
	return confined{root, b.guard}, err
}

// confined is the filetree.FS below a directory.
type confined local

// in calls do with the root and the name relative to it. The root is opened each time, so that the
// disk can be unmounted or mounted in between.
func (c confined) in(name string, do func(root *os.Root, name string) error) error {
	name, err := filepath.Rel(c.root, name)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(c.root)
	if err != nil {
		return err
	}
	defer root.Close()
	return do(root, name)
}

func (c confined) open(name string, flags int) (f *os.File, err error) {
	err = c.in(name, func(root *os.Root, name string) error {
		f, err = root.OpenFile(name, flags, 0o600)
		return err
	})
	return f, err
}

func (c confined) Lstat(name string) (info fs.FileInfo, err error) {
	err = c.in(name, func(root *os.Root, name string) error {
		info, err = root.Lstat(name)
		return err
	})
	return info, err
}

func (c confined) Walk(start string, visit filepath.WalkFunc) error {
	return c.in(start, func(root *os.Root, start string) error {
		return fs.WalkDir(root.FS(), start, func(name string, entry fs.DirEntry, err error) error {
			var info fs.FileInfo
			if err == nil {
				info, err = entry.Info()
			}
			return visit(filepath.Join(c.root, name), info, err)
		})
	})
}

func (c confined) Remove(name string) error          { return c.in(name, (*os.Root).Remove) }
func (c confined) RemoveDirectory(name string) error { return c.Remove(name) }

func (c confined) SyncDirectory(name string) error {
	f, err := c.open(name, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

func (c confined) OpenRange(name string, offset, length int64) (filetree.File, error) {
	f, err := c.open(name, os.O_RDONLY)
	return readOnce(f, offset, length), err
}

func (c confined) OpenPartial(name string) (filetree.Partial, error) {
	if err := c.makeDirectory(filepath.Dir(name)); err != nil {
		return nil, err
	}
	f, err := c.open(name, os.O_RDWR|os.O_CREATE)
	return local(c).partial(f, name), err
}

// makeDirectory durably creates a directory and its parents below the root.
func (c confined) makeDirectory(name string) error {
	if _, err := c.Lstat(name); name == c.root || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := c.makeDirectory(filepath.Dir(name)); err != nil {
		return err
	}
	if err := c.in(name, func(root *os.Root, name string) error { return root.Mkdir(name, 0o700) }); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return c.SyncDirectory(filepath.Dir(name))
}

func (c confined) Commit(partial, name string) error {
	parent, err := c.open(filepath.Dir(name), os.O_RDONLY)
	if err != nil {
		return err
	}
	defer parent.Close()
	if err := renameNew(int(parent.Fd()), filepath.Base(partial), filepath.Base(name)); err != nil {
		return err
	}
	return c.SyncDirectory(filepath.Dir(name))
}
