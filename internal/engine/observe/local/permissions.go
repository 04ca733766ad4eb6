package local

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// The permission bits that etcd needs on its directories and files.
const (
	dirPermissions  = 0o7
	filePermissions = 0o6
)

// permissionProblem describes the first path in the data dir that etcd's user cannot access, or
// returns the zero Text. An etcd that cannot list its WAL directory assumes that it is a new member, and logs
// nothing about permissions. ACLs and supplementary groups are not checked: if the group has access,
// etcd is assumed to belong to it.
func permissionProblem(ctx context.Context, m cluster.Member) i18n.Text {
	paths := dataDirPaths(m)
	if len(paths) == 0 || !hasOddPermissions(paths) && m.Run.Process == nil {
		return i18n.Text{}
	}
	uid, gid, ok := node.User(ctx, m)
	if !ok || uid == 0 {
		return i18n.Text{}
	}
	for _, p := range paths {
		if !p.accessibleBy(uint32(uid), uint32(gid)) {
			return i18n.Textf("%s has mode %s and is owned by %s, but etcd runs as %s", p.path, p.info.Mode(), userName(p.owner), userName(uint32(uid)))
		}
	}
	return i18n.Text{}
}

type ownedPath struct {
	path         string
	info         os.FileInfo
	owner, group uint32
}

// dataDirPaths returns the directories of a data dir, its db and its WAL files, parents first.
func dataDirPaths(m cluster.Member) []ownedPath {
	paths := []string{m.DataDir, filepath.Join(m.DataDir, "member"), filepath.Join(m.DataDir, "member", "snap"), filepath.Join(m.DataDir, "member", "snap", "db"), m.WAL()}
	entries, _ := os.ReadDir(m.WAL()) // an unreadable directory is itself among the paths
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); ext == ".wal" || ext == ".tmp" { // etcd ignores other files
			paths = append(paths, filepath.Join(m.WAL(), e.Name()))
		}
	}
	var out []ownedPath
	for _, p := range paths {
		info, err := os.Stat(p)
		if err != nil {
			continue
		}
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			out = append(out, ownedPath{p, info, st.Uid, st.Gid})
		}
	}
	return out
}

// hasOddPermissions reports whether the paths have different owners, or the owner lacks access to one. Only
// then is it worth querying systemd for etcd's user.
func hasOddPermissions(paths []ownedPath) bool {
	return slices.ContainsFunc(paths, func(p ownedPath) bool {
		return p.owner != paths[0].owner || !p.accessibleBy(p.owner, p.group)
	})
}

// accessibleBy reports whether a user has the permissions that etcd needs on the path.
func (p ownedPath) accessibleBy(uid, gid uint32) bool {
	needed, mode := uint32(filePermissions), uint32(p.info.Mode().Perm())
	if p.info.IsDir() {
		needed = dirPermissions
	}
	const owner, group, others = 6, 3, 0 // the positions of their permission bits
	grants := func(shift int) bool { return mode>>shift&needed == needed }
	switch {
	case uid == p.owner:
		return grants(owner)
	case gid == p.group:
		return grants(group)
	}
	return grants(others) || grants(group) // the user may have the file's group as a supplementary one
}

// userName returns a user's name, or the numeric ID if there is no name.
func userName(uid uint32) string {
	id := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return "user " + id
}
