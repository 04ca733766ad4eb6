package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/lab/machine"
)

// ballast is the file that fills a disk.
const ballast = "/var/lib/ballast"

// fillDisk fills the machine's root file system.
func fillDisk() Fault {
	return Fault{
		Name:        "fill-disk",
		Description: "fill the machine's disk with a file, " + ballast,
		Options:     []Option{{"left", "0", "bytes to leave free"}},
		Inject: func(_ context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			left, err := strconv.ParseInt(s.Options["left"], 10, 64)
			if err != nil {
				return nil, fmt.Errorf("fill-disk: left=%s is not a number of bytes", s.Options["left"])
			}
			return nil, fill(s.Site.Disk(m), s.root(m, ballast), left)
		},
		Heal: func(_ context.Context, s *Env, m machine.Machine, _ map[string]string) error {
			if err := os.Remove(s.root(m, ballast)); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
			return nil
		},
	}
}

// fill grows a file until only left bytes are free. The blocks are allocated but not written, so
// the sparse disk image does not grow.
func fill(disk, path string, left int64) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	var size int64
	for step := int64(1 << 30); step >= 4096; {
		var st syscall.Statfs_t
		if err := syscall.Statfs(disk, &st); err != nil {
			return err
		}
		free := int64(st.Bavail)*st.Bsize - left
		if free < step {
			step /= 2
			continue
		}
		switch err := syscall.Fallocate(int(f.Fd()), 0, size, step); {
		case errors.Is(err, syscall.ENOSPC):
			step /= 2
		case err != nil:
			return fmt.Errorf("fill disk: %w", err)
		default:
			size += step
		}
	}
	return nil
}

// readOnly triggers a file system error, as a failing disk does. The kernel remounts the file system
// read-only while all processes keep running.
func readOnly() Fault {
	return Fault{
		Name:        "read-only",
		Description: "trigger a disk error that makes the file system read-only (healing power cycles the machine and runs fsck)",
		Inject: func(_ context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			return nil, s.Site.FailDisk(m)
		},
		Heal: func(ctx context.Context, s *Env, m machine.Machine, _ map[string]string) error {
			if err := s.Site.RepairDisk(ctx, m); err != nil {
				return err
			}
			if err := s.Site.Boot(ctx, m); err != nil {
				return err
			}
			return machine.Ready(ctx, m, time.Minute)
		},
	}
}
