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

// isolations are the ways into new namespaces: root's, and everybody's.
func isolations() []*syscall.SysProcAttr {
	const own = syscall.CLONE_NEWNET | syscall.CLONE_NEWPID
	return []*syscall.SysProcAttr{{Cloneflags: own, Setpgid: true}, {Cloneflags: own | syscall.CLONE_NEWUSER, Setpgid: true,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}}}
}

// loopbackOnly proves that this process has no network at all, and gives it loopback.
func loopbackOnly() error {
	all, err := net.Interfaces()
	if err != nil || slices.ContainsFunc(all, func(i net.Interface) bool { return i.Flags&net.FlagUp != 0 }) {
		return cmp.Or(err, i18n.Errorf("this process has a network: use `salvor drill`"))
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
