// Package proc reads the processes and mounts of the local host from /proc (proc(5)). It changes
// nothing. On a system without /proc, it finds nothing and returns errors.
package proc

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/platform"
)

// Root is where the kernel's process table is mounted.
const Root = procfs.DefaultMountPoint

// clockTick is USER_HZ, 100 on every architecture that Go runs on.
const clockTick = 100

// Process is one process. Its methods read further details when they are called, and need only the PID.
type Process struct {
	PID, Parent int
	Started     time.Time
	// Frozen is true if a signal or a debugger has stopped the process.
	Frozen bool
	// Command is empty for a kernel thread, and for a process that is exiting.
	Command []string
	root    string
}

// At refers to a process in the table at root, without reading anything.
func At(root string, pid int) Process { return Process{PID: pid, root: root} }

// List returns the processes in the table at root, by PID. It omits this process, and those that have
// exited.
func List(root string) ([]Process, error) {
	if !platform.IsLinux {
		return nil, i18n.Errorf("this machine does not run Linux, so it is not a host of the cluster: name one with --host")
	}
	table, boot, err := open(root)
	var all procfs.Procs
	if err == nil {
		all, err = table.AllProcs()
	}
	if err != nil {
		return nil, i18n.Errorf("read process table (salvor finds processes on Linux only): %w", err)
	}
	sort.Sort(all)
	var out []Process
	for _, entry := range all {
		if p, ok := readStat(root, entry, boot); ok && p.PID != os.Getpid() {
			p.Command, _ = p.ReadCommand()
			out = append(out, p)
		}
	}
	return out, nil
}

// Find returns a process without its command. It returns false if the process has exited.
func Find(pid int) (Process, bool) {
	table, boot, err := open(Root)
	if err != nil {
		return Process{}, false
	}
	entry, err := table.Proc(pid)
	if err != nil {
		return Process{}, false
	}
	return readStat(Root, entry, boot)
}

// open returns a process table, and the time at which the host was booted.
func open(root string) (procfs.FS, time.Time, error) {
	table, err := procfs.NewFS(root)
	if err != nil {
		return table, time.Time{}, err
	}
	stat, err := table.Stat()
	if err == nil && stat.BootTime == 0 {
		err = i18n.Errorf("read boot time: /proc/stat has no btime")
	}
	return table, time.Unix(int64(stat.BootTime), 0), err
}

// readStat returns a process without its command, or false if it has exited.
func readStat(root string, entry procfs.Proc, boot time.Time) (Process, bool) {
	stat, err := entry.Stat()
	// If only the main thread has exited (state Z), the files and ports stay open until the last thread
	// exits. /proc/PID/task cannot be used instead: its listing is cut short when a thread exits.
	exited := (stat.State == "Z" || stat.State == "X") && stat.NumThreads <= 1
	if err != nil || exited {
		return Process{}, false
	}
	return Process{PID: entry.PID, Parent: stat.PPID, Frozen: stat.State == "T" || stat.State == "t", root: root,
		Started: boot.Add(time.Duration(stat.Starttime) * (time.Second / clockTick))}, true
}

// readStrings reads a list of zero-terminated strings. procfs would drop empty arguments at the end of a
// command line, with which the process could neither be recognized nor started again.
func (p Process) readStrings(file string) ([]string, error) {
	b, err := os.ReadFile(p.Path(file))
	if len(b) == 0 {
		return nil, err
	}
	return strings.Split(strings.TrimSuffix(string(b), "\x00"), "\x00"), err
}

// entry returns the process's handle in procfs.
func (p Process) entry() (procfs.Proc, error) {
	table, err := procfs.NewFS(cmp.Or(p.root, Root))
	if err != nil {
		return procfs.Proc{}, err
	}
	return table.Proc(p.PID)
}

// Path returns the path of a file in the process's directory.
func (p Process) Path(file string) string {
	return filepath.Join(cmp.Or(p.root, Root), strconv.Itoa(p.PID), file)
}

// Name returns the base name of the command's first word, or "" if there is no command.
func (p Process) Name() string {
	if len(p.Command) == 0 {
		return ""
	}
	return filepath.Base(p.Command[0])
}

// ReadCommand returns the process's command line, without an emulator. It can block while the process
// waits for a hung disk.
func (p Process) ReadCommand() ([]string, error) {
	command, err := p.readStrings("cmdline")
	if isEmulated(command) {
		command = command[2:]
	}
	return command, err
}

// isEmulated reports whether the kernel has put an emulator and the program's path before a command.
// Debian registers QEMU as ARCH-binfmt-P, where P is the binfmt_misc flag that preserves argv[0].
func isEmulated(command []string) bool {
	return len(command) > 2 && strings.HasSuffix(command[0], "-binfmt-P")
}

// Binary returns the path of the program that the process runs. It returns "" if the path is unreadable
// or was deleted, and for an emulated program, because the kernel then names the emulator.
func (p Process) Binary() string {
	if command, _ := p.readStrings("cmdline"); isEmulated(command) {
		return ""
	}
	return p.Link("exe")
}

// Environ returns the environment that the process was started with.
func (p Process) Environ() ([]string, error) { return p.readStrings("environ") }

// Link returns the target of a link such as "exe", "cwd" or "fd/2". It returns "" if the link is
// unreadable or its target was deleted.
func (p Process) Link(name string) string {
	target, _ := os.Readlink(p.Path(name))
	if strings.HasSuffix(target, " (deleted)") {
		return ""
	}
	return target
}

// Exiting reports whether the process has ended or has released its memory. From then on
// Linux hides its open files even from its own user.
func (p Process) Exiting() bool {
	command, err := p.ReadCommand()
	return len(command) == 0 && !errors.Is(err, fs.ErrPermission)
}

// OtherUser returns the process's effective user ID. ok is false if it is unknown, or is the one that
// Salvor runs as.
func (p Process) OtherUser() (uid int, ok bool) {
	entry, err := p.entry()
	if err != nil {
		return 0, false
	}
	status, err := entry.NewStatus()
	uid = int(status.UIDs[1])
	return uid, err == nil && uid != os.Geteuid()
}

// OpenFiles returns the paths of the process's open files, including deleted ones, by descriptor.
func (p Process) OpenFiles() (map[string]string, error) {
	fds, err := os.ReadDir(p.Path("fd"))
	files := map[string]string{}
	for _, fd := range fds {
		if path, _ := os.Readlink(p.Path("fd/" + fd.Name())); filepath.IsAbs(path) {
			files[fd.Name()] = strings.TrimSuffix(path, " (deleted)")
		}
	}
	return files, err
}

// Writes reports whether a descriptor is open for writing.
func (p Process) Writes(fd string) bool {
	entry, err := p.entry()
	if err != nil {
		return false
	}
	info, err := entry.FDInfo(fd)
	if err != nil {
		return false
	}
	flags, err := strconv.ParseInt(info.Flags, 8, 64)
	return err == nil && flags&syscall.O_ACCMODE != syscall.O_RDONLY
}

// Locks reports whether a descriptor holds a lock on its file. One that waits for a lock does not.
func (p Process) Locks(fd string) bool {
	info, _ := os.ReadFile(p.Path("fdinfo/" + fd))
	return strings.Contains(string(info), "\nlock:")
}

// OnHostNetwork reports whether the process is in the network namespace of PID 1. It returns true if
// that cannot be determined.
func (p Process) OnHostNetwork() bool { return !p.inOtherNamespaceThan("1", "ns/net") }

// inOtherNamespaceThan reports whether p is known not to share a namespace with another process, which is
// given by its name in /proc.
func (p Process) inOtherNamespaceThan(other, namespace string) bool {
	theirs, err := os.Readlink(filepath.Join(cmp.Or(p.root, Root), other, namespace))
	own := p.Link(namespace)
	return err == nil && own != "" && own != theirs
}

// Cgroups returns the process's control groups, one for each hierarchy.
func (p Process) Cgroups() ([]procfs.Cgroup, error) {
	entry, err := p.entry()
	if err != nil {
		return nil, err
	}
	return entry.Cgroups()
}

// Group describes what runs a process, according to its control groups (cgroups(7)).
type Group struct {
	// Unit is its systemd service, or "".
	Unit string
	// Container is true if it is in another mount namespace, and in a container's cgroup or another
	// network namespace.
	Container bool
	// Pod is true if it belongs to a Kubernetes pod.
	Pod bool
}

var containerCgroup = regexp.MustCompile(`kubepods|docker|libpod|containerd|crio|nerdctl|/lxc`)

// Group returns what runs the process, or the zero Group if that is unknown.
func (p Process) Group() (g Group) {
	groups, _ := p.Cgroups()
	g.Container = p.inOtherNamespaceThan("self", "ns/mnt") && p.inOtherNamespaceThan("self", "ns/net")
	for _, c := range groups {
		g.Pod = g.Pod || strings.Contains(c.Path, "kubepods")
		g.Container = g.Container || containerCgroup.MatchString(c.Path) && p.inOtherNamespaceThan("self", "ns/mnt")
		ofSystemd := len(c.Controllers) == 0 || slices.Equal(c.Controllers, []string{"name=systemd"})
		for part := range strings.SplitSeq(c.Path, "/") {
			if ofSystemd && strings.HasSuffix(part, ".service") {
				g.Unit = part
			}
		}
	}
	return g
}
