package machine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/lab/proc"
)

// cgroups is the root of the cgroup hierarchies. Each machine gets its own cgroup in them, which
// keeps its systemd and pods apart from those of other machines.
const cgroups = "/sys/fs/cgroup"

// Boot powers a machine on and returns once its init process is running. It does not wait for any
// service; see Ready.
func (s Site) Boot(ctx context.Context, m Machine) error {
	pid, err := InitPID(ctx, m)
	if err != nil || pid != 0 {
		return err
	}
	if err := removeNspawnState(ctx, m); err != nil {
		return err
	}
	if err := reconnect(ctx, m); err != nil {
		return err
	}
	if err := s.Mount(ctx, m); err != nil {
		return err
	}
	console, err := os.OpenFile(s.Console(m), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer console.Close()
	// The shell joins the machine's cgroups, unmounts the other machines' disks and network
	// namespaces in its private mount namespace, and execs systemd-nspawn. Otherwise nspawn would keep
	// those mounts busy, hidden under the machine's root, for as long as it runs.
	const enter = `for d in $1; do echo $$ > "$d/cgroup.procs" || exit 1; done; umount -l $2; shift 2; exec "$@"`
	cgroupDirs, err := createCgroups(m)
	if err != nil {
		return err
	}
	foreign, err := s.foreignMounts(m)
	if err != nil {
		return err
	}
	cmd := exec.Command("unshare", "--mount", "--propagation", "private",
		"sh", "-c", enter, "sh", strings.Join(cgroupDirs, " "), strings.Join(foreign, " "),
		"systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--resolv-conf=off", "--console=pipe",
		"--machine="+m.namespace(), "--hostname="+m.Name,
		"--network-namespace-path=/run/netns/"+m.namespace(), "--capability=all",
		"--bind="+s.Containerd(m)+":/var/lib/containerd", "--bind=/dev/kmsg",
		"-D", s.Root(m), "--boot")
	cmd.Env = append(os.Environ(), "SYSTEMD_SECCOMP=0", "SYSTEMD_NSPAWN_API_VFS_WRITABLE=yes")
	cmd.Stdout, cmd.Stderr = console, console
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("boot %s: %w", m.Name, err)
	}
	gone := make(chan error, 1)
	go func() { gone <- cmd.Wait() }() // reap nspawn if the machine stops before this process exits
	return s.awaitInit(ctx, m, gone)
}

// foreignMounts returns the mount points of all machines except m.
func (s Site) foreignMounts(m Machine) ([]string, error) {
	disks, err := mounts(filepath.Join(s.Dir, "machines"))
	if err != nil {
		return nil, err
	}
	networks, err := mounts("/run/netns")
	if err != nil {
		return nil, err
	}
	var all []string
	for _, at := range append(disks, networks...) {
		own := strings.HasPrefix(at, s.machineDir(m)+"/") || at == "/run/netns/"+m.namespace()
		if !own && (strings.HasPrefix(at, s.Dir) || strings.HasPrefix(at, "/run/netns/"+prefix)) {
			all = append(all, at)
		}
	}
	return all, nil
}

func (s Site) awaitInit(ctx context.Context, m Machine, gone <-chan error) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	limit := time.After(20 * time.Second)
	for {
		select {
		case err := <-gone:
			return fmt.Errorf("boot %s: systemd-nspawn exited (%w); see %s", m.Name, err, s.Console(m))
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			return fmt.Errorf("boot %s: init did not start within 20 s; see %s", m.Name, s.Console(m))
		case <-tick.C:
			if pid, err := InitPID(ctx, m); err != nil || pid != 0 {
				return err
			}
		}
	}
}

// Ready waits until a machine's sshd accepts connections.
func Ready(ctx context.Context, m Machine, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", m.Addr+":22")
		if err == nil {
			_ = conn.Close()
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for sshd of %s: %w", m.Name, errors.Join(ctx.Err(), err))
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// InitPID returns the PID of the machine's init process as seen from outside, or 0 if the machine
// is off. It searches the machine's network namespace, so it works even if systemd-nspawn has
// exited.
func InitPID(ctx context.Context, m Machine) (int, error) {
	if _, err := os.Stat("/run/netns/" + m.namespace()); err != nil {
		return 0, nil //nolint:nilerr // a machine without a network namespace is off
	}
	pids, err := namespacePIDs(ctx, m.namespace())
	if err != nil {
		return 0, err
	}
	for _, pid := range pids {
		if ids := pidsOf(pid); len(ids) == 2 && ids[1] == "1" {
			return pid, nil
		}
	}
	return 0, nil
}

// namespacePIDs returns all processes in a network namespace.
func namespacePIDs(ctx context.Context, namespace string) ([]int, error) {
	out, err := proc.Cmd{Args: []string{"ip", "netns", "pids", namespace}}.Output(ctx)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, word := range strings.Fields(string(out)) {
		if pid, err := strconv.Atoi(word); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// pidsOf returns the IDs of a process in each PID namespace, from the current one inwards.
func pidsOf(pid int) []string {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return nil
	}
	for _, line := range strings.Split(string(data), "\n") {
		if ids, ok := strings.CutPrefix(line, "NSpid:"); ok {
			return strings.Fields(ids)
		}
	}
	return nil
}

// Cut cuts the power of machines at the same moment. All their processes are killed, and their disks
// lose the writes that were not yet synced. The disks are then mounted again, so that their files can
// be read and damaged while the machines are off. A machine that is already off is left alone.
func (s Site) Cut(ctx context.Context, machines ...Machine) error {
	running, err := s.interrupt(ctx, machines)
	for _, m := range running {
		if remountErr := s.remount(ctx, m); remountErr != nil {
			err = errors.Join(err, fmt.Errorf("cut power of %s: %w", m.Name, remountErr))
		}
	}
	return err
}

// interrupt kills the machines that are running, shuts their file systems down, and returns them.
// It looks everything up first, so that no machine outlives another by more than a few system calls.
func (s Site) interrupt(ctx context.Context, machines []Machine) (running []Machine, err error) {
	pids, disks := map[Machine]int{}, map[Machine]*os.File{}
	for _, m := range machines {
		pid, err := InitPID(ctx, m)
		if err != nil {
			return nil, err
		}
		if pid == 0 || pids[m] != 0 {
			continue
		}
		disk, err := s.openDisk(m)
		if err != nil {
			return nil, fmt.Errorf("cut power of %s: %w", m.Name, err)
		}
		defer disk.Close()
		running, pids[m], disks[m] = append(running, m), pid, disk
	}
	for _, m := range running {
		if cutErr := errors.Join(killInit(pids[m]), dropUnsynced(disks[m])); cutErr != nil {
			err = errors.Join(err, fmt.Errorf("cut power of %s: %w", m.Name, cutErr))
		}
	}
	return running, err
}

// remount waits for a killed machine to be off, and mounts its disk again. That empties the disk's
// page cache and replays its journal.
func (s Site) remount(ctx context.Context, m Machine) error {
	if err := awaitOff(ctx, m, killLimit); err != nil {
		return err
	}
	if err := s.detachDisk(ctx, m); err != nil {
		return err
	}
	return s.Mount(ctx, m)
}

// killLimit is how long the processes of a killed machine may take to exit.
const killLimit = time.Minute

// kill kills all processes of a machine at once. Unlike Cut, it keeps the writes that were not synced.
func kill(ctx context.Context, m Machine) error {
	pid, err := InitPID(ctx, m)
	if err != nil || pid == 0 {
		return err
	}
	if err := killInit(pid); err != nil {
		return fmt.Errorf("kill %s: %w", m.Name, err)
	}
	return awaitOff(ctx, m, killLimit)
}

// killInit kills the init process of a machine. The kernel then kills all its other processes.
func killInit(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGKILL); !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return nil
}

// Stop shuts a machine down cleanly, like poweroff.
func (s Site) Stop(ctx context.Context, m Machine) error {
	pid, err := InitPID(ctx, m)
	if err != nil || pid == 0 {
		return err
	}
	// systemd's SIGRTMIN+4 starts poweroff.target.
	if err := syscall.Kill(pid, syscall.Signal(34+4)); err != nil {
		return fmt.Errorf("stop %s: %w", m.Name, err)
	}
	return awaitOff(ctx, m, 60*time.Second)
}

// awaitOff waits until all processes of a machine have exited.
func awaitOff(ctx context.Context, m Machine, limit time.Duration) error {
	for end := time.Now().Add(limit); ; {
		pids, err := namespacePIDs(ctx, m.namespace())
		if err != nil || len(pids) == 0 {
			return err
		}
		if time.Now().After(end) || ctx.Err() != nil {
			return fmt.Errorf("power off %s: processes %v are still running", m.Name, pids)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// createCgroups creates the machine's cgroups and returns their directories.
func createCgroups(m Machine) ([]string, error) {
	all, err := filepath.Glob(cgroups + "/*/cgroup.procs")
	if err != nil {
		return nil, err
	}
	if len(all) == 0 { // cgroup v2 has a single hierarchy
		all = []string{cgroups + "/cgroup.procs"}
	}
	var dirs []string
	for _, path := range all {
		top := filepath.Dir(path)
		if filepath.Base(top) == "cpuset" {
			continue // a new cpuset has no CPUs
		}
		dir := filepath.Join(top, "salvor-lab", m.Name)
		// A real machine boots without the cgroups of its previous boot. Remove them, because the
		// kubelet spends three seconds on each cgroup whose container no longer exists.
		removeTree(dir)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, fmt.Errorf("create cgroup of %s: %w", m.Name, err)
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}

// Memory returns the resident memory of a machine's processes in bytes, excluding the page cache.
func Memory(m Machine) (int64, error) {
	data, err := os.ReadFile(filepath.Join(cgroups, "memory", "salvor-lab", m.Name, "memory.stat"))
	if err != nil {
		return 0, err
	}
	for _, line := range strings.Split(string(data), "\n") {
		if n, ok := strings.CutPrefix(line, "total_rss "); ok {
			return strconv.ParseInt(n, 10, 64)
		}
	}
	return 0, fmt.Errorf("read memory of %s: no total_rss", m.Name)
}
