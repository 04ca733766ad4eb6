package demo

import (
	"errors"
	"os"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// guard is a file lock that ties the members to the demo process: they exit when it is released.
type guard struct{ file *os.File }

// holdGuard takes an exclusive flock on a file, which the kernel releases when this process exits. It
// fails immediately if another process holds the lock.
func holdGuard(path string) (*guard, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, i18n.Errorf("lock guard file: %w", err)
	}
	if err := flock(f, syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = f.Close()
		return nil, i18n.Errorf("lock guard file %s: another demo is running in this directory: %w", path, err)
	}
	return &guard{file: f}, nil
}

func (g *guard) release() error { return g.file.Close() }

// awaitGuard blocks until the exclusive lock on the guard file is released.
func awaitGuard(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return i18n.Errorf("watch guard file: %w", err)
	}
	defer f.Close()
	if err := flock(f, syscall.LOCK_SH); err != nil {
		return i18n.Errorf("watch guard file %s: %w", path, err)
	}
	return nil
}

func flock(f *os.File, how int) error {
	for {
		err := syscall.Flock(int(f.Fd()), how)
		if !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}
