package node

import (
	"context"
	"errors"
	"os/user"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// LookupUser finds a user by name or numeric ID.
func LookupUser(name string) (uid, gid int, err error) {
	u, err := user.Lookup(name)
	if err != nil {
		if u, err = user.LookupId(name); err != nil {
			return 0, 0, i18n.Errorf("run.process.user: user %q does not exist on this host", name)
		}
	}
	uid, uerr := strconv.Atoi(u.Uid)
	gid, gerr := strconv.Atoi(u.Gid)
	return uid, gid, errors.Join(uerr, gerr)
}

// User returns the user and group that a member's systemd unit or process runs as. ok is false if
// they cannot be determined.
func User(ctx context.Context, m cluster.Member) (uid, gid int, ok bool) {
	if p := m.Run.Process; p != nil && p.User != "" {
		uid, gid, err := LookupUser(p.User)
		return uid, gid, err == nil
	}
	if m.Run.Systemd == "" {
		return 0, 0, false
	}
	out, err := showProperties(ctx, m.Run.Systemd, "User,Group")
	if err != nil {
		return 0, 0, false
	}
	return userOf(out)
}

// userOf returns the IDs for the User and Group properties in the output of "systemctl show".
func userOf(out string) (uid, gid int, ok bool) {
	properties := strings.Split(out, "\n")
	name := cmdline.Lookup(properties, "User")
	if name == "" {
		return 0, 0, true // a unit without a user runs as root
	}
	uid, gid, err := LookupUser(name)
	if group := cmdline.Lookup(properties, "Group"); err == nil && group != "" {
		if g, lookupErr := user.LookupGroup(group); lookupErr == nil {
			gid, err = strconv.Atoi(g.Gid)
		}
	}
	return uid, gid, err == nil
}
