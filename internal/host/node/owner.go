package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// mayServeFromContainer reports whether a process is in another network namespace, where
// othersMayListen does not look, while the member's address accepts connections.
func mayServeFromContainer(pid int, m cluster.Member) bool {
	ours, ourErr := os.Stat("/proc/net/tcp")
	theirs, theirErr := os.Stat(fmt.Sprintf("/proc/%d/net/tcp", pid))
	if ourErr == nil && theirErr == nil && os.SameFile(ours, theirs) {
		return false
	}
	return Accepts(context.Background(), m)
}

// unusedByOthers reports whether the etcds of other users, whose open files uid cannot
// see, can be ruled out as the member's process. Without this, any etcd on a developer's
// workstation would make every stopped member's state unknown.
//
// The data dir must belong to uid, and its db must not be locked. The db may have been
// deleted under a running etcd, so no other user may listen on the member's ports either.
func unusedByOthers(m cluster.Member, uid int) bool {
	if uid == 0 || !ownedBy(m.DataDir, uid) || othersMayListen(slices.Concat(m.ClientURLs, m.PeerURLs), uid) {
		return false
	}
	db, err := os.Open(filepath.Join(m.DataDir, "member", "snap", "db"))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer db.Close() // releases the lock
	return syscall.Flock(int(db.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil
}

// ownedBy reports whether uid owns path or, if that is missing, its closest existing parent.
func ownedBy(path string, uid int) bool {
	info, err := os.Stat(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return ownedBy(parent, uid)
	}
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == uid
}

// othersMayListen reports whether a user other than uid listens on the TCP port of one
// of the URLs. It also returns true if that cannot be determined.
func othersMayListen(urls []string, uid int) bool {
	ipv4, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		return true
	}
	ipv6, _ := os.ReadFile("/proc/net/tcp6") // missing when IPv6 is disabled
	sockets := string(ipv4) + string(ipv6)
	return slices.ContainsFunc(urls, func(rawURL string) bool {
		u, err := url.Parse(rawURL)
		if err != nil || strings.HasPrefix(u.Scheme, "unix") {
			return true
		}
		port, err := strconv.Atoi(u.Port())
		return err != nil || hasOtherListener(sockets, port, uid)
	})
}

// hasOtherListener searches a socket table in the format of /proc/net/tcp.
func hasOtherListener(sockets string, port, uid int) bool {
	const addressColumn, stateColumn, uidColumn, listening = 1, 3, 7, "0A"
	portSuffix := fmt.Sprintf(":%04X", port)
	for line := range strings.Lines(sockets) {
		row := strings.Fields(line)
		if len(row) > uidColumn && row[stateColumn] == listening && strings.HasSuffix(row[addressColumn], portSuffix) && row[uidColumn] != strconv.Itoa(uid) {
			return true
		}
	}
	return false
}
