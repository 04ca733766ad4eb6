package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/lab/proc"
)

// FailDisk triggers an ext4 error on a machine's disk, which makes its file system read-only.
func (s Site) FailDisk(m Machine) error {
	device, err := deviceOf(s.Disk(m))
	if err != nil {
		return err
	}
	path := filepath.Join("/sys/fs/ext4", filepath.Base(device), "trigger_fs_error")
	if err := os.WriteFile(path, []byte("lab"), 0o200); err != nil {
		return fmt.Errorf("fail disk of %s: %w", m.Name, err)
	}
	return nil
}

// RepairDisk kills a machine, runs fsck on its disk and mounts it again.
func (s Site) RepairDisk(ctx context.Context, m Machine) error {
	if err := kill(ctx, m); err != nil {
		return err
	}
	if err := s.detachDisk(ctx, m); err != nil {
		return fmt.Errorf("repair disk of %s: %w", m.Name, err)
	}
	err := proc.Run(ctx, "e2fsck", "-f", "-y", s.Image(m))
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() > 1) { // 1: errors were corrected
		return fmt.Errorf("repair disk of %s: %w", m.Name, err)
	}
	return s.Mount(ctx, m)
}

// openDisk opens the mount point of a machine's disk. It fails unless the open directory is on a loop
// device that is backed by the machine's disk image. Anything else could be the host's own file system.
func (s Site) openDisk(m Machine) (*os.File, error) {
	dir, err := os.Open(s.Disk(m))
	if err != nil {
		return nil, err
	}
	if err := checkBackedBy(dir, s.Image(m)); err != nil {
		return nil, errors.Join(fmt.Errorf("%s is not a mount of %s: %w", s.Disk(m), s.Image(m), err), dir.Close())
	}
	return dir, nil
}

// checkBackedBy returns an error unless an open file is on a loop device that is backed by image.
func checkBackedBy(f *os.File, image string) error {
	var stat unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &stat); err != nil {
		return err
	}
	name, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/loop/backing_file", unix.Major(uint64(stat.Dev)), unix.Minor(uint64(stat.Dev))))
	if err != nil {
		return err
	}
	backing := strings.TrimSuffix(string(name), "\n")
	got, err := os.Stat(backing)
	if err != nil {
		return err
	}
	want, err := os.Stat(image)
	if err != nil {
		return err
	}
	if !os.SameFile(got, want) {
		return fmt.Errorf("it is on %s", backing)
	}
	return nil
}

// dropUnsynced shuts down the file system of a disk that openDisk has opened, without writing its
// journal or its dirty pages. The constants are from include/uapi/linux/ext4.h in Linux.
func dropUnsynced(disk *os.File) error {
	const (
		shutdown   = 0x8004587d // EXT4_IOC_SHUTDOWN
		noLogFlush = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH
	)
	if err := unix.IoctlSetPointerInt(int(disk.Fd()), shutdown, noLogFlush); err != nil {
		return fmt.Errorf("shut down the file system: %w", err)
	}
	return nil
}

// detachDisk unmounts the disk of a machine that is off. When it returns, nothing
// uses the image any more, so that it can be checked or copied.
func (s Site) detachDisk(ctx context.Context, m Machine) error {
	if err := removeNspawnState(ctx, m); err != nil {
		return err
	}
	for _, at := range []string{s.Root(m), s.Disk(m)} {
		if err := proc.Run(ctx, "umount", at); err != nil {
			return err
		}
	}
	return s.awaitRelease(ctx, m)
}

// awaitRelease waits until a machine's disk is no longer mounted anywhere. The mount namespaces of
// its processes are destroyed shortly after they exit.
func (s Site) awaitRelease(ctx context.Context, m Machine) error {
	for end := time.Now().Add(15 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		busy, err := proc.Cmd{Args: []string{"losetup", "--noheadings", "-j", s.Image(m)}}.Output(ctx)
		if err != nil || len(busy) == 0 {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("the disk is still mounted in another mount namespace: %s", strings.TrimSpace(string(busy)))
		}
	}
}

// deviceOf returns the block device that is mounted at dir.
func deviceOf(dir string) (string, error) {
	data, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return "", err
	}
	for _, line := range strings.Split(string(data), "\n") {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] == dir {
			return fields[0], nil
		}
	}
	return "", fmt.Errorf("find the device of %s: not mounted", dir)
}
