package drill

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// confined calls do on a thread with an empty root file system, which the processes that it starts
// inherit. Of the host's files, it sees only the absolute directory dir, and the shared libraries read-only.
func confined(dir string, do func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // it is never unlocked, so no other goroutine runs on it
		if err := enterEmptyRoot(dir); err != nil {
			result <- i18n.Errorf("hide the host's files in a mount namespace: %w (for the agent, see docs/guides/drills.md)", err)
			return
		}
		result <- do()
	}()
	return <-result
}

// enterEmptyRoot also detaches the host's mounts, which would otherwise keep the pods' volumes busy.
func enterEmptyRoot(dir string) error {
	root := filepath.Join(dir, "root")
	for _, step := range []func() error{
		func() error { return unix.Unshare(unix.CLONE_NEWNS) },
		func() error { return mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE) },
		func() error { return mount("tmpfs", root, "tmpfs", 0) },
		func() error { return mount(dir, root+dir, "", unix.MS_BIND) },
		func() error { return mount("proc", root+"/proc", "proc", readOnly|unix.MS_NOEXEC) },
		func() error { return addSystemFiles(root) },
		func() error { return unix.Chdir(root) },
		func() error { return os.NewSyscallError("pivot_root", unix.PivotRoot(".", ".")) },
		func() error { return unix.Unmount(".", unix.MNT_DETACH) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return unix.Chdir("/")
}

const readOnly = unix.MS_RDONLY | unix.MS_NOSUID | unix.MS_NODEV

func addSystemFiles(root string) (err error) {
	for _, dir := range []string{"/dev", "/etc", "/tmp"} {
		err = cmp.Or(err, os.MkdirAll(root+dir, 0o755))
	}
	for _, device := range []string{"/dev/null", "/dev/urandom"} {
		err = cmp.Or(err, os.WriteFile(root+device, nil, 0o600), unix.Mount(device, root+device, "", unix.MS_BIND, ""))
	}
	for _, dir := range []string{"/lib", "/lib64", "/usr/lib", "/usr/lib64", "/nix/store"} {
		if _, missing := os.Stat(dir); missing == nil {
			err = cmp.Or(err, mount(dir, root+dir, "", unix.MS_BIND), mount("", root+dir, "", unix.MS_BIND|unix.MS_REMOUNT|readOnly))
		}
	}
	return cmp.Or(err, os.WriteFile(root+"/etc/hosts", []byte("127.0.0.1 localhost\n::1 localhost\n"), 0o644))
}

// mount creates a directory if necessary, and mounts on it.
func mount(source, dir, fsType string, flags uintptr) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.NewSyscallError("mount "+dir, unix.Mount(source, dir, fsType, flags, ""))
}
