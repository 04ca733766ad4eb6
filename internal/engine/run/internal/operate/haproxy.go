package operate

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/run/internal/selinux"
)

// ConfigureHAProxy validates a configuration with HAProxy, and only then replaces the file with it.
func ConfigureHAProxy(ctx context.Context, file, text string) error {
	file, err := filepath.EvalSymlinks(file)
	if err != nil {
		return err
	}
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	next, owner := file+".salvor-new", info.Sys().(*syscall.Stat_t)
	defer os.Remove(next)
	if err := cmp.Or(durable.WriteFile(next, []byte(text), info.Mode().Perm()), os.Chown(next, int(owner.Uid), int(owner.Gid))); err != nil {
		return err
	}
	if err := CheckHAProxy(ctx, next); err != nil {
		return err
	}
	return cmp.Or(selinux.Rename(next, file), durable.SyncDir(filepath.Dir(file)))
}

// CheckHAProxy validates a configuration file with HAProxy.
func CheckHAProxy(ctx context.Context, file string) error {
	program, _ := exec.LookPath("haproxy")
	_, err := RunHook(ctx, []string{cmp.Or(program, "/usr/sbin/haproxy"), "-c", "-f", file})
	return err
}
