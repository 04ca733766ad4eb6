package demo

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Start starts every member that is not running and waits until the cluster
// serves a linearizable read through each of them.
func (c *Cluster) Start(ctx context.Context) error {
	if err := c.Launch(); err != nil {
		return err
	}
	return c.Ready(ctx)
}

// Launch starts every member that is not running, without waiting for it to be ready.
func (c *Cluster) Launch() error {
	for _, m := range c.members {
		running, err := c.findProcesses(m.name)
		if err != nil {
			return err
		}
		if len(running) > 0 {
			continue
		}
		if err := c.launch(m.name); err != nil {
			return err
		}
	}
	return nil
}

// launch starts one member in its own session, as an init system would, with extra arguments.
func (c *Cluster) launch(name string, extra ...string) error {
	log, err := os.OpenFile(c.LogPath(name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return i18n.Errorf("start member %s: %w", name, err)
	}
	defer log.Close()
	line := append(c.memberCommand(name), extra...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = []string{}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return i18n.Errorf("start member %s: %w", name, err)
	}
	go func() { _ = cmd.Wait() }() // only reaps: the exit shows in the log and in /proc
	return nil
}

// Kill sends SIGKILL to every process that runs the member, regardless of what started it, and waits
// until they have exited. It is not an error if the member is not running.
func (c *Cluster) Kill(name string) error { return c.signal(name, syscall.SIGKILL, 5*time.Second) }

// KillAll kills all members concurrently.
func (c *Cluster) KillAll() error { return c.forEachMember(c.Kill) }

// stopTimeout limits a clean stop. etcd itself allows 7 s for a leadership transfer.
const stopTimeout = 15 * time.Second

// Stop stops all members cleanly, so that their db files are complete. The leader is stopped last,
// because it would otherwise wait to transfer leadership to a member that is also stopping.
func (c *Cluster) Stop(ctx context.Context) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		leader = c.members[0].name // no leader, nothing to hand over
	}
	err = c.forEachMember(func(name string) error {
		if name == leader {
			return nil
		}
		return c.signal(name, syscall.SIGTERM, stopTimeout)
	})
	if err != nil {
		return err
	}
	return c.signal(leader, syscall.SIGTERM, stopTimeout)
}

// forEachMember calls do for all members in parallel.
func (c *Cluster) forEachMember(do func(name string) error) error {
	return errors.Join(wait.Parallel(c.members, func(m memberPorts) error { return do(m.name) })...)
}

// PIDs returns the IDs of the processes that run a member, regardless of what started them.
func (c *Cluster) PIDs(name string) ([]int, error) {
	found, err := c.findProcesses(name)
	var pids []int
	for _, p := range found {
		pids = append(pids, p.Pid)
	}
	return pids, err
}

// signal sends a signal to all processes of a member, and waits until they have exited.
func (c *Cluster) signal(name string, sig syscall.Signal, timeout time.Duration) error {
	found, err := c.findProcesses(name)
	if err != nil {
		return err
	}
	for _, p := range found {
		if err := p.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return i18n.Errorf("signal member %s (pid %d): %w", name, p.Pid, err)
		}
	}
	deadline := time.Now().Add(timeout)
	for _, p := range found {
		for !c.hasExited(name, p.Pid) {
			if time.Now().After(deadline) {
				return i18n.Errorf("stop member %s: pid %d is still running %s after %s", name, p.Pid, timeout, sig)
			}
			time.Sleep(2 * time.Millisecond)
		}
	}
	return nil
}

// hasExited reports whether a member's process and all its threads have exited. A dying process loses
// its command line before it closes its files and ports, and its main thread may exit before the
// others. Checking less would let the next start find the port still in use.
func (c *Cluster) hasExited(name string, pid int) bool {
	dir := filepath.Join("/proc", strconv.Itoa(pid))
	if line, err := os.ReadFile(filepath.Join(dir, "cmdline")); err == nil && len(line) > 0 && !usesConfig(line, c.configPath(name)) {
		return true // the PID has been reused
	}
	stat, err := os.ReadFile(filepath.Join(dir, "stat"))
	if err != nil {
		return true
	}
	// proc_pid_stat(5): after the name in parentheses, the state is the first
	// field and the number of threads the eighteenth.
	f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	return len(f) > 17 && f[0] == "Z" && (f[17] == "0" || f[17] == "1")
}

// findProcesses finds a member's processes by the configuration file on their
// command line. A zombie has no command line and does not count.
func (c *Cluster) findProcesses(name string) ([]*os.Process, error) {
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return nil, i18n.Errorf("find member %s: %w", name, err)
	}
	var found []*os.Process
	for _, path := range lines {
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if err != nil || pid == os.Getpid() || !processUsesConfig(path, c.configPath(name)) {
			continue
		}
		p, err := os.FindProcess(pid) // holds a handle to the process, so the PID cannot be confused after reuse
		if err == nil && processUsesConfig(path, c.configPath(name)) {
			found = append(found, p)
		}
	}
	return found, nil
}

func processUsesConfig(cmdline, config string) bool {
	line, err := os.ReadFile(cmdline)
	return err == nil && usesConfig(line, config)
}

// usesConfig reports whether a command line from /proc refers to the given configuration file.
func usesConfig(line []byte, config string) bool {
	args := strings.Split(string(line), "\x00")
	for i, a := range args {
		if a == "--config-file="+config || (a == config && i > 0 && args[i-1] == "--config-file") {
			return true
		}
	}
	return false
}
