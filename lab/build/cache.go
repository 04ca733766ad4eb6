// Package build builds what the tests and the lab's machines run: binaries from pinned Go modules, a
// root file system from Debian packages, container images and containerd's store. Each is built
// once and cached outside the checkout, in a directory named after its version.
package build

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/lab/tell"
)

// Builder builds artifacts and caches them.
type Builder struct {
	Cache string // ${XDG_CACHE_HOME:-~/.cache}/salvor
	Tree  string // the checkout
	Tell  *tell.Teller
}

// New returns a builder for the checkout that contains the working directory.
func New(t *tell.Teller) (*Builder, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("find the cache directory: %w", err)
	}
	tree, err := checkout()
	if err != nil {
		return nil, err
	}
	return &Builder{Cache: filepath.Join(cache, "salvor"), Tree: tree, Tell: t}, nil
}

// checkout returns the nearest directory at or above the working directory that has lab/modules.
func checkout() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "lab", "modules", "kubernetes", "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("find lab/modules: run the lab from the checkout of Salvor")
		}
	}
	return "", fmt.Errorf("find the working directory: %w", err)
}

// once creates path unless it exists. It calls create with a temporary path, which it then renames.
// A lock keeps other processes from creating the same path at the same time.
func (b *Builder) once(ctx context.Context, path, what string, create func(ctx context.Context, part string) error) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	unlock, err := lock(filepath.Join(filepath.Dir(path), ".lock"))
	if err != nil {
		return err
	}
	defer unlock()
	if _, err := os.Stat(path); err == nil {
		return nil // another process created it in the meantime
	}
	done := b.Tell.Step("%s", what)
	part := path + ".part"
	if err := os.RemoveAll(part); err != nil {
		return err
	}
	if err := create(ctx, part); err != nil {
		return fmt.Errorf("create %s: %w", what, err)
	}
	if err := os.Rename(part, path); err != nil {
		return err
	}
	done()
	return nil
}

// lock takes an exclusive lock on a file, and blocks until it is available.
func lock(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return func() { _ = f.Close() }, nil
}

// key returns a short cache key for the inputs of an artifact.
func key(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:6])
}
