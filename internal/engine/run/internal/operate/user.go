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

// runAs makes a command run as the named user. It creates a missing data dir for that user, who
// usually lacks the permission to create it.
func runAs(cmd *exec.Cmd, dataDir, name string) error {
	if name == "" {
		return nil
	}
	uid, gid, err := node.LookupUser(name)
	if err != nil || uid == os.Geteuid() {
		return err
	}
	if os.Geteuid() != 0 {
		return i18n.Errorf("run as user %s: this requires root, but Salvor is running as UID %d", name, os.Geteuid())
	}
	setCredential(cmd, uid, gid)
	if err := os.Mkdir(dataDir, 0o700); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return i18n.Errorf("create data dir: %w", err)
	}
	return os.Chown(dataDir, uid, gid)
}

// makeDataDir creates an empty data dir for a joining member, in place of the one that was moved
// aside. etcd would create it, but its user may lack the permission, and systemd may need to enter
// it first. The rename comes last, because a resume would not correct the owner of an existing data
// dir.
func makeDataDir(ctx context.Context, m cluster.Member, caseName string) error {
	if _, err := os.Lstat(m.DataDir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	aside := m.DataDir + ".salvor-" + caseName
	next := aside + ".empty"
	if err := errors.Join(os.MkdirAll(filepath.Dir(next), 0o755), os.MkdirAll(next, 0o700)); err != nil {
		return err
	}
	if err := chownToEtcd(ctx, m, next, aside); err != nil {
		return err
	}
	return durable.Rename(next, m.DataDir)
}

// chownToEtcd makes the member's user the owner of dir. If the user is unknown or root, the command
// may switch users itself, so it uses the owner of the old data dir, or else of the parent
// directory.
func chownToEtcd(ctx context.Context, m cluster.Member, dir, old string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	if uid, gid, ok := node.User(ctx, m); ok && uid != 0 {
		return os.Chown(dir, uid, gid)
	}
	if err := ctx.Err(); err != nil { // the query to systemd was cut short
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
