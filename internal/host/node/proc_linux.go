package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// processes reads the process table from /proc (proc(5)). It omits this process, and any that exit
// while it is reading.
func processes() ([]process, error) {
	dir, err := os.ReadDir("/proc")
	if err != nil {
		return nil, i18n.Errorf("read process table: %w", err)
	}
	boot, err := bootTime()
	if err != nil {
		return nil, err
	}
	var table []process
	for _, e := range dir {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || pid == os.Getpid() {
			continue
		}
		if p, ok := readProcess(pid, boot); ok {
			p.command = nullSeparated(procFile(pid, "cmdline"))
			table = append(table, p)
		}
	}
	return table, nil
}

// clockTick is USER_HZ, 100 on every architecture that Go runs on.
const clockTick = 100

// readProcess parses /proc/PID/stat. It returns false for a zombie whose threads have all exited.
func readProcess(pid int, boot time.Time) (process, bool) {
	stat, err := os.ReadFile(procFile(pid, "stat"))
	if err != nil {
		return process{}, false
	}
	// The name in parentheses can itself contain spaces and parentheses.
	_, after, ok := bytesCutLast(stat, ')')
	f := strings.Fields(after)
	if !ok || len(f) < 20 || hasExited(f[0], f[17]) {
		return process{}, false
	}
	p := process{pid: pid}
	p.parent, _ = strconv.Atoi(f[1])
	ticks, _ := strconv.ParseInt(f[19], 10, 64)
	p.since = boot.Add(time.Duration(ticks) * time.Second / clockTick)
	return p, true
}

// hasExited reports, from a process's state and thread count, whether all of its threads are gone.
// If only the main thread has exited (state "Z"), the files and ports stay open until the last thread
// exits. /proc/PID/task cannot be used instead: its listing is cut short when a thread exits.
func hasExited(state, threads string) bool {
	n, err := strconv.Atoi(threads)
	return (state == "Z" || state == "X") && err == nil && n <= 1
}

// alive reports whether the process with this PID and start time is still running.
func alive(pid int, since time.Time) bool {
	boot, err := bootTime()
	if err != nil {
		return false
	}
	p, ok := readProcess(pid, boot)
	return ok && p.since.Equal(since)
}

// startOf returns a process's start time, or the zero time if it does not exist.
func startOf(pid int) time.Time {
	boot, err := bootTime()
	if err != nil {
		return time.Time{}
	}
	p, _ := readProcess(pid, boot)
	return p.since
}

func procFile(pid int, parts ...string) string {
	return filepath.Join(append([]string{"/proc", strconv.Itoa(pid)}, parts...)...)
}

func bytesCutLast(b []byte, sep byte) (string, string, bool) {
	i := bytes.LastIndexByte(b, sep)
	if i < 0 {
		return "", "", false
	}
	return string(b[:i]), string(b[i+1:]), true
}

func nullSeparated(path string) []string {
	b, err := os.ReadFile(path)
	if err != nil || len(b) == 0 {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(b), "\x00"), "\x00")
}

// environment returns a variable from a process's initial environment. It returns false if the
// variable is unset or the environment is unreadable.
func environment(pid int, name string) (string, bool) {
	for _, e := range nullSeparated(procFile(pid, "environ")) {
		if v, ok := strings.CutPrefix(e, name+"="); ok {
			return v, true
		}
	}
	return "", false
}

// onHostNetwork reports whether a process is in the network namespace of PID 1. It returns true if
// that cannot be determined.
func onHostNetwork(pid int) bool {
	own, err := os.Readlink(procFile(pid, "ns", "net"))
	first, ferr := os.Readlink(procFile(1, "ns", "net"))
	return err != nil || ferr != nil || own == first
}

func workingDir(pid int) string {
	dir, err := os.Readlink(procFile(pid, "cwd"))
	if err != nil {
		return "/"
	}
	return dir
}

// writesAny reports whether a process has a file open for writing for which holds returns true.
// Read-only access is ignored, because a backup or another salvor process is not the member. It
// returns an error only if permission is denied. A process that has exited writes nothing.
func writesAny(pid int, holds func(path string, id func() (fileID, error)) bool) (bool, error) {
	fds, err := os.ReadDir(procFile(pid, "fd"))
	if errors.Is(err, os.ErrPermission) {
		return false, err
	}
	for _, fd := range fds {
		link := procFile(pid, "fd", fd.Name())
		path, err := os.Readlink(link)
		if err != nil || !strings.HasPrefix(path, "/") {
			continue
		}
		path = strings.TrimSuffix(path, " (deleted)")
		if holds(path, func() (fileID, error) { return identify(link) }) && writable(procFile(pid, "fdinfo", fd.Name())) {
			return true, nil
		}
	}
	return false, nil
}

// writable reads the octal "flags:" line of fdinfo.
func writable(info string) bool {
	b, err := os.ReadFile(info)
	if err != nil {
		return false
	}
	for line := range strings.Lines(string(b)) {
		v, ok := strings.CutPrefix(line, "flags:")
		if !ok {
			continue
		}
		flags, err := strconv.ParseInt(strings.TrimSpace(v), 8, 64)
		return err == nil && flags&syscall.O_ACCMODE != syscall.O_RDONLY
	}
	return false
}

// identify returns a file's device and inode.
func identify(path string) (fileID, error) {
	info, err := os.Stat(path)
	if err != nil {
		return fileID{}, err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fileID{}, i18n.Errorf("identify %s: the file system reports no inode number", path)
	}
	return fileID{dev: uint64(st.Dev), ino: st.Ino}, nil
}

func bootTime() (time.Time, error) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return time.Time{}, i18n.Errorf("read boot time: %w", err)
	}
	for line := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(line, "btime "); ok {
			s, err := strconv.ParseInt(strings.TrimSpace(v), 10, 64)
			if err != nil {
				return time.Time{}, i18n.Errorf("read boot time: %w", err)
			}
			return time.Unix(s, 0), nil
		}
	}
	return time.Time{}, i18n.Errorf("read boot time: /proc/stat has no btime")
}
