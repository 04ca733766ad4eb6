package operate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/node"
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
		return fmt.Errorf("run it as %s: only root can, and salvor runs as user %d", name, os.Geteuid())
	}
	become(cmd, uid, gid)
	if err := os.Mkdir(dataDir, 0o700); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("make data dir: %w", err)
	}
	return os.Chown(dataDir, uid, gid)
}

// makeDataDir gives a member that joins a folder in the place of the one that was set aside.
// etcd would make it, but its user may not be allowed to, and systemd may have to enter it first.
func makeDataDir(ctx context.Context, m cluster.Member, caseName string) error {
	if _, err := os.Lstat(m.DataDir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(m.DataDir), 0o755), os.Mkdir(m.DataDir, 0o700)); err != nil || os.Geteuid() != 0 {
		return err
	}
	if uid, gid, ok := node.User(ctx, m); ok && uid != 0 {
		return os.Chown(m.DataDir, uid, gid)
	}
	for _, like := range []string{m.DataDir + ".salvor-" + caseName, filepath.Dir(m.DataDir)} { // its command may change the user
		if info, err := os.Stat(like); err == nil {
			owner := info.Sys().(*syscall.Stat_t)
			return os.Chown(m.DataDir, int(owner.Uid), int(owner.Gid))
		}
	}
	return nil
}
