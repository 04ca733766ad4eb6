package discover

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// process is one process, as read from /proc (proc(5)).
type process struct {
	pid     int
	root    string // /proc/PID
	command []string
	// exe is the path of the binary. It is empty if it cannot be read or the binary was replaced on disk.
	exe string
	dir string
	env []string
	// envKnown is false if the environment is unreadable.
	envKnown bool
	// unit is the systemd service of the process's control group.
	unit string
	// container is true if the process is in a container's cgroup and in another mount namespace.
	container bool
	// pod is true for a container in a Kubernetes pod.
	pod bool
}

// processes lists all processes except this one. It skips those that exit in the meantime.
func processes(root string) ([]process, error) {
	entries, err := os.ReadDir(root)
	if err != nil {
		return nil, i18n.Errorf("read process table (salvor finds processes on Linux only): %w", err)
	}
	var all []process
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || pid == os.Getpid() {
			continue
		}
		if p, ok := readProcess(root, pid); ok {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b process) int { return a.pid - b.pid })
	return all, nil
}

func readProcess(root string, pid int) (process, bool) {
	p := process{pid: pid, root: filepath.Join(root, strconv.Itoa(pid))}
	b, err := os.ReadFile(filepath.Join(p.root, "cmdline"))
	if err != nil || len(b) == 0 {
		return p, false // it has exited, or is a kernel thread
	}
	p.command = zeroSeparated(b)
	if exe, err := os.Readlink(filepath.Join(p.root, "exe")); err == nil && !strings.HasSuffix(exe, " (deleted)") {
		p.exe = exe
	}
	if dir, err := os.Readlink(filepath.Join(p.root, "cwd")); err == nil && !strings.HasSuffix(dir, " (deleted)") {
		p.dir = dir
	}
	if b, err := os.ReadFile(filepath.Join(p.root, "environ")); err == nil {
		p.env, p.envKnown = zeroSeparated(b), true
	}
	if b, err := os.ReadFile(filepath.Join(p.root, "cgroup")); err == nil {
		group := string(b)
		p.unit = unitOf(group)
		p.pod = strings.Contains(group, "kubepods")
		p.container = (p.pod || containerGroup(group)) && otherMounts(root, p.root)
	}
	return p, true
}

func zeroSeparated(b []byte) []string {
	return strings.Split(strings.TrimSuffix(string(b), "\x00"), "\x00")
}

// unitOf returns the service in the contents of /proc/PID/cgroup (cgroups(7)). That is the last
// path element ending in .service, in the systemd or the unified hierarchy.
func unitOf(group string) string {
	unit := ""
	for line := range strings.Lines(group) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) != 3 || (f[1] != "" && f[1] != "name=systemd") {
			continue
		}
		for part := range strings.SplitSeq(f[2], "/") {
			if strings.HasSuffix(part, ".service") {
				unit = part
			}
		}
	}
	return unit
}

func containerGroup(group string) bool {
	for _, mark := range []string{"docker", "libpod", "cri-containerd", "containerd", "crio", "nerdctl", "/lxc"} {
		if strings.Contains(group, mark) {
			return true
		}
	}
	return false
}

func otherMounts(root, proc string) bool {
	ours, err1 := os.Readlink(filepath.Join(root, "self", "ns", "mnt"))
	theirs, err2 := os.Readlink(filepath.Join(proc, "ns", "mnt"))
	return err1 == nil && err2 == nil && ours != theirs
}

// user returns the process's user, or "" if that is the current user or is unknown.
func (p process) user() string {
	info, err := os.Stat(p.root)
	if err != nil {
		return ""
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok || int(st.Uid) == os.Geteuid() {
		return ""
	}
	uid := strconv.FormatUint(uint64(st.Uid), 10)
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return uid
}

// program returns the absolute path of the binary with which to restart the process.
func (p process) program() (string, error) {
	if p.exe != "" {
		return p.exe, nil
	}
	name := p.command[0]
	if strings.Contains(name, "/") {
		path := absolute(p.dir, name)
		if _, err := os.Stat(path); err == nil && filepath.IsAbs(path) {
			return path, nil
		}
		return "", i18n.Errorf("its binary %s no longer exists", name)
	}
	for dir := range strings.SplitSeq(cmdline.Lookup(p.env, "PATH"), ":") {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && filepath.IsAbs(path) && info.Mode()&0o111 != 0 && !info.IsDir() {
			return path, nil
		}
	}
	return "", i18n.Errorf("its binary cannot be found")
}

// log returns the regular file that standard error or standard output is written to, or "".
func (p process) log() string {
	for _, fd := range []string{"2", "1"} {
		link := filepath.Join(p.root, "fd", fd)
		path, err := os.Readlink(link)
		if err != nil || !filepath.IsAbs(path) || strings.HasSuffix(path, " (deleted)") {
			continue
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			return path
		}
	}
	return ""
}

// uses reports whether the process has a file open below one of the directories. known is false if
// its open files cannot be listed.
func (p process) uses(dirs ...string) (yes, known bool) {
	fds, err := os.ReadDir(filepath.Join(p.root, "fd"))
	if err != nil {
		return false, false
	}
	for _, fd := range fds {
		path, err := os.Readlink(filepath.Join(p.root, "fd", fd.Name()))
		for _, dir := range dirs {
			if err == nil && dir != "" && strings.HasPrefix(path, dir+"/") {
				return true, true
			}
		}
	}
	return false, true
}
