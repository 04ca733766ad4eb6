package operate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
)

const (
	// bypassUnit is a transient unit that mounts a changed copy over the kubelet's kubeconfig while it runs. It
	// ends by itself after bypassSeconds, and does not survive a reboot. The file itself is never written.
	bypassUnit    = "salvor-kubelet-bypass.service"
	bypassSeconds = "60"
	bypassCopy    = "/run/salvor-kubelet-bypass.conf"
	// kubeconfigReadTimeout limits the wait for a restarted kubelet to read its kubeconfig.
	kubeconfigReadTimeout = 15 * time.Second
)

// plainPath matches a path that needs no quoting in a unit.
var plainPath = regexp.MustCompile(`^[\w./-]+$`)

// BeginBypass makes a kubelet that starts now read another server from its kubeconfig. The caller restarts the
// kubelet, calls awaitRead to let it read the file, and then calls EndBypass.
func BeginBypass(ctx context.Context, n cluster.Node, path, server string) (awaitRead func(), err error) {
	old, err := node.Kubelet(ctx, n)
	if err != nil {
		return nil, err
	}
	if err := coverKubeconfig(ctx, path, server); err != nil {
		return nil, errors.Join(err, EndBypass(ctx))
	}
	return func() { awaitOtherKubelet(ctx, n, old.PID) }, nil
}

func coverKubeconfig(ctx context.Context, path, server string) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	mounts, err := proc.Mounts(proc.Root, "self")
	if err != nil {
		return err
	}
	if !plainPath.MatchString(path) || slices.ContainsFunc(mounts, func(m proc.Mount) bool { return m.Point == path }) {
		return i18n.Errorf("%s is a mount point, or has an unusual name", path)
	}
	changed, err := kubeconfig.WithServer(path, server)
	if err != nil {
		return err
	}
	defer os.Remove(bypassCopy) // the mount keeps the content
	if err := os.WriteFile(bypassCopy, changed, 0o600); err != nil {
		return err
	}
	return Run(ctx, []string{"systemd-run", "--collect", "--unit=" + bypassUnit,
		"--property=ExecStartPre=/bin/mount --bind " + bypassCopy + " " + path,
		"--property=ExecStopPost=-/bin/umount --lazy " + path, "/bin/sleep", bypassSeconds})
}

// awaitOtherKubelet waits briefly until a new kubelet is healthy. The caller reports one that fails.
func awaitOtherKubelet(ctx context.Context, n cluster.Node, oldPID int) {
	ctx, cancel := context.WithTimeout(ctx, kubeconfigReadTimeout)
	defer cancel()
	_, _ = AwaitKubelet(ctx, n, oldPID)
}

// EndBypass uncovers the kubelet's kubeconfig, if it is covered. It does so even after an interrupt.
func EndBypass(ctx context.Context) error {
	transient := filepath.Join("/run/systemd/transient", bypassUnit)
	if !exists(transient) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	if err := systemctl(ctx, "stop", bypassUnit); err != nil && exists(transient) { // it may just have ended
		return err
	}
	return nil
}
