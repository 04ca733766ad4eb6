package build

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/salvor-project/salvor/lab/proc"
)

// Package is a Debian package, and a program that shows whether it is installed.
type Package struct{ Name, Program string }

// Packages installs the Debian packages that the lab needs on this machine.
func (b *Builder) Packages(ctx context.Context) error {
	return b.Install(ctx, []Package{
		{"debootstrap", "debootstrap"}, {"systemd-container", "systemd-nspawn"}, {"iproute2", "ip"},
		{"haproxy", "haproxy"}, {"iptables", "ebtables"}, {"openssh-client", "ssh"}, {"openssl", "openssl"},
		{"util-linux", "nsenter"}, {"mount", "losetup"}, {"e2fsprogs", "mkfs.ext4"},
		{"postgresql", "pg_ctlcluster"}, {"nut-server", "/lib/nut/upsd"},
	})
}

// Install installs those of the packages that are missing.
func (b *Builder) Install(ctx context.Context, packages []Package) error {
	var missing []string
	for _, p := range packages {
		if !p.isInstalled() {
			missing = append(missing, p.Name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	list := strings.Join(missing, " ")
	if _, err := exec.LookPath("apt-get"); err != nil {
		return fmt.Errorf("this machine has no apt-get: install the equivalents of the Debian packages %s", list)
	}
	defer b.Tell.Step("install %s", list)()
	for _, args := range [][]string{{"update"}, append([]string{"install", "-y", "--no-remove", "--no-install-recommends"}, missing...)} {
		if err := aptGet(ctx, args...); err != nil {
			return fmt.Errorf("%w\nrun \"sudo apt-get install %s\" and try again", err, list)
		}
	}
	return nil
}

// isInstalled looks for the package's program. For a library, that is the absolute path of one of its files.
func (p Package) isInstalled() bool {
	_, err := LookPath(p.Program)
	if filepath.IsAbs(p.Program) {
		_, err = os.Stat(p.Program)
	}
	return err == nil
}

// Unpack returns a directory with the files of a Debian package. It does not install the package, so none of its
// services is started or enabled.
func (b *Builder) Unpack(ctx context.Context, name string) (string, error) {
	dir := filepath.Join(b.Cache, "debian", runtime.GOARCH, name)
	return dir, b.once(ctx, dir, "unpack "+name, func(ctx context.Context, part string) error {
		if err := os.Mkdir(part, 0o755); err != nil {
			return err
		}
		extract := proc.Cmd{Dir: part, Args: []string{"sh", "-ec", `apt-get download "$0"; dpkg-deb -x "$0"_*.deb .`, name}}
		if _, err := extract.Output(ctx); err == nil {
			return nil
		}
		if err := aptGet(ctx, "update"); err != nil { // the package lists may be missing or out of date
			return err
		}
		_, err := extract.Output(ctx)
		return err
	})
}

// LookPath is exec.LookPath that also tries /usr/sbin, which Debian leaves out of
// an ordinary user's PATH.
func LookPath(program string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		if sbin, sbinErr := exec.LookPath(filepath.Join("/usr/sbin", program)); sbinErr == nil {
			return sbin, nil
		}
	}
	return path, err
}

// aptGet runs apt-get as root, through sudo for other users.
func aptGet(ctx context.Context, args ...string) error {
	line := append([]string{"env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-q"}, args...)
	if os.Geteuid() != 0 {
		line = append([]string{"sudo"}, line...)
	}
	return proc.Run(ctx, line...)
}

// ErrNotPackaged means that this machine's distribution does not have etcd 3.4.
var ErrNotPackaged = errors.New("etcd " + EtcdDebian + " is only packaged for Debian 12")

// debianEtcd extracts the server from Debian's package without installing it.
func (b *Builder) debianEtcd(ctx context.Context) (string, error) {
	path := filepath.Join(b.Cache, "etcds", EtcdDebian, "debian-"+runtime.GOARCH, "etcd")
	if release, _ := os.ReadFile("/etc/os-release"); !strings.Contains(string(release), "VERSION_CODENAME="+suite) {
		return "", ErrNotPackaged
	}
	return path, b.once(ctx, path, "extract etcd "+EtcdDebian, func(ctx context.Context, part string) error {
		dir, err := b.Unpack(ctx, "etcd-server")
		if err != nil {
			return err
		}
		if found, _ := filepath.Glob(filepath.Join(dir, "etcd-server_"+EtcdDebian+"-*.deb")); len(found) == 0 {
			return ErrNotPackaged
		}
		return os.Link(filepath.Join(dir, "usr", "bin", "etcd"), part)
	})
}

// Privileged returns an error unless the process runs as root on Linux, which the lab requires.
func Privileged() error {
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return errors.New("the lab creates containers, networks and mounts, so it must run as root on Linux")
	}
	return nil
}
