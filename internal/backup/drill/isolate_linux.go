package drill

import (
	"cmp"
	"errors"
	"net"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// isolations returns the ways to enter new namespaces: as root, and through a user namespace.
func isolations() []*syscall.SysProcAttr {
	const own = syscall.CLONE_NEWNET | syscall.CLONE_NEWPID
	return []*syscall.SysProcAttr{{Cloneflags: own, Setpgid: true}, {Cloneflags: own | syscall.CLONE_NEWUSER, Setpgid: true,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}}}
}

// loopbackOnly verifies that this process has no active network interface, and brings up loopback.
func loopbackOnly() error {
	all, err := net.Interfaces()
	if err != nil || slices.ContainsFunc(all, func(i net.Interface) bool { return i.Flags&net.FlagUp != 0 }) {
		return cmp.Or(err, i18n.Errorf("this process is not isolated from the network: use `salvor backup drill`"))
	}
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	return errors.Join(unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo), unix.Close(fd))
}
