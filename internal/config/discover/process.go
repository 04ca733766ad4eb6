package discover

import (
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// userOf returns a process's user, or "" if that is the current user or is unknown.
func userOf(p proc.Process) string {
	uid, other := p.OtherUser()
	if !other {
		return ""
	}
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// binaryOf returns the absolute path of the binary with which to restart a process.
func binaryOf(p proc.Process, env []string) (string, error) {
	if exe := p.Binary(); exe != "" {
		return exe, nil
	}
	path := p.Command[0]
	if strings.Contains(path, "/") {
		if !filepath.IsAbs(path) {
			path = filepath.Join(p.Link("cwd"), path)
		}
		if _, err := os.Stat(path); err == nil && filepath.IsAbs(path) {
			return filepath.Clean(path), nil
		}
		return "", i18n.Errorf("its binary %s no longer exists", p.Command[0])
	}
	for dir := range strings.SplitSeq(cmdline.Lookup(env, "PATH"), ":") {
		path := filepath.Join(dir, path)
		if info, err := os.Stat(path); err == nil && filepath.IsAbs(path) && info.Mode()&0o111 != 0 && !info.IsDir() {
			return path, nil
		}
	}
	return "", i18n.Errorf("its binary cannot be found")
}

// logOf returns the regular file that standard error or standard output is written to, or "".
func logOf(p proc.Process) string {
	for _, fd := range []string{"fd/2", "fd/1"} {
		if path := p.Link(fd); filepath.IsAbs(path) && isFile(path) {
			return path
		}
	}
	return ""
}

// dataDirOf returns the data dir that an etcd process has according to its flags.
func dataDirOf(p proc.Process) string {
	return etcdflags.FromCommand(p.Command[1:], nil).DataDir(p.Link("cwd"))
}

// hasFilesOpen reports whether the member's process has a file open in its data dir or WAL directory.
// It returns an error if the open files cannot be listed.
func (m *member) hasFilesOpen() (bool, error) {
	files, err := m.process.OpenFiles()
	for _, path := range files {
		if strings.HasPrefix(path, m.dataDir+"/") || m.walDir != "" && strings.HasPrefix(path, m.walDir+"/") {
			return true, nil
		}
	}
	return false, err
}

// runsEtcd reports whether an etcd process in a unit's cgroup was started by the unit, possibly
// through a wrapper.
func runsEtcd(root string, u unitfile.Unit) bool {
	argv := u.Command()
	wrapped := len(argv) > 0 && filepath.IsAbs(argv[0]) && mentionsEtcd(filepath.Join(root, argv[0]))
	return wrapped || etcdflags.IsServer(argv) || strings.Contains(u.Name, "etcd")
}

// mentionsEtcd reports whether a file is a script that mentions etcd.
func mentionsEtcd(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	b := make([]byte, 64<<10)
	n, _ := f.Read(b)
	return strings.HasPrefix(string(b[:n]), "#!") && strings.Contains(string(b[:n]), "etcd")
}
