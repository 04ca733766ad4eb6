package operate

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// as has a command run as a user, and gives that user a data dir where there is
// none: a user seldom may make one beside others'.
func as(cmd *exec.Cmd, dataDir, name string) error {
	if name == "" {
		return nil
	}
	uid, gid, err := node.LookUp(name)
	if err != nil || uid == os.Geteuid() {
		return err
	}
	if os.Geteuid() != 0 {
		return i18n.Errorf("run it as %s: only root can, and salvor runs as user %d", name, os.Geteuid())
	}
	become(cmd, uid, gid)
	if err := os.Mkdir(dataDir, 0o700); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return i18n.Errorf("make data dir: %w", err)
	}
	return os.Chown(dataDir, uid, gid)
}

// makeDataDir gives a member that joins a folder in the place of the one that was set aside.
// etcd would make it, but its user may not be allowed to, and systemd may have to enter it first.
// It gets its name last: one that is there with the wrong owner would stay so on a resume.
func makeDataDir(ctx context.Context, m cluster.Member, caseName string) error {
	if _, err := os.Lstat(m.DataDir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	aside := m.DataDir + ".salvor-" + caseName
	next := aside + ".empty"
	if err := errors.Join(os.MkdirAll(filepath.Dir(next), 0o755), os.MkdirAll(next, 0o700)); err != nil {
		return err
	}
	if err := giveToEtcd(ctx, m, next, aside); err != nil {
		return err
	}
	return durable.Rename(next, m.DataDir)
}

// giveToEtcd gives a folder to the member's user. Where only its command may change the user,
// that is who has the old data, or else the folder above.
func giveToEtcd(ctx context.Context, m cluster.Member, dir, old string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	if uid, gid, ok := node.User(ctx, m); ok && uid != 0 {
		return os.Chown(dir, uid, gid)
	}
	if err := ctx.Err(); err != nil { // systemd was not heard
		return err
	}
	info, err := os.Stat(old)
	if errors.Is(err, fs.ErrNotExist) {
		info, err = os.Stat(filepath.Dir(dir))
	}
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return os.Chown(dir, int(owner.Uid), int(owner.Gid))
}
