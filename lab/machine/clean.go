package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/lab/proc"
)

// Clean removes the processes, cgroups, networks and mounts that any lab has left behind, but not
// its directory. It finds them by name, so it needs no state file, and it is idempotent.
func Clean(ctx context.Context, dir string) error {
	spaces, err := namespaces(ctx)
	if err != nil {
		return err
	}
	for _, ns := range spaces {
		if err := killAll(ctx, ns); err != nil {
			return err
		}
		if err := removeNspawnState(ctx, Machine{Name: strings.TrimPrefix(ns, prefix)}); err != nil {
			return err
		}
	}
	if err := UnmountBelow(ctx, dir); err != nil {
		return err
	}
	removeGroups()
	return disconnect(ctx)
}

// killAll kills all processes in a network namespace. That includes the machine's init, whose
// exit also kills the processes in nested namespaces.
func killAll(ctx context.Context, namespace string) error {
	for end := time.Now().Add(20 * time.Second); ; {
		pids, err := namespacePIDs(ctx, namespace)
		if err != nil || len(pids) == 0 {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("kill processes of %s: %v are still running", namespace, pids)
		}
		for _, pid := range pids {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("kill process %d of %s: %w", pid, namespace, err)
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// removeNspawnState removes the directory that systemd-nspawn leaves behind when its machine is
// killed. nspawn refuses to boot the machine while it exists.
func removeNspawnState(ctx context.Context, m Machine) error {
	dir := filepath.Join("/run/systemd/nspawn/propagate", m.namespace())
	if _, err := os.Stat(dir); err != nil {
		return nil //nolint:nilerr // nothing was left
	}
	if err := UnmountBelow(ctx, dir); err != nil {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove leftover systemd-nspawn state: %w", err)
	}
	return nil
}

// UnmountBelow unmounts everything at and below a directory, the innermost first.
func UnmountBelow(ctx context.Context, dir string) error {
	all, err := mounts(dir)
	if err != nil {
		return err
	}
	sort.Sort(sort.Reverse(sort.StringSlice(all)))
	for _, at := range all {
		if err := proc.Run(ctx, "umount", at); err == nil {
			continue
		}
		if err := proc.Run(ctx, "umount", "-l", at); err != nil {
			return err
		}
	}
	return nil
}

// mounts returns the mount points at and below a directory.
func mounts(dir string) ([]string, error) {
	data, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, err
	}
	var all []string
	for _, line := range strings.Split(string(data), "\n") {
		fields := strings.Fields(line)
		if len(fields) > 4 && (fields[4] == dir || strings.HasPrefix(fields[4], dir+"/")) {
			all = append(all, fields[4])
		}
	}
	return all, nil
}

// removeGroups removes the lab's cgroups. It retries, because killed processes take a moment to
// leave them. A cgroup that stays busy is harmless.
func removeGroups() {
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		tops, _ := filepath.Glob(cgroups + "/*/salvor-lab")
		if _, err := os.Stat(cgroups + "/salvor-lab"); err == nil {
			tops = append(tops, cgroups+"/salvor-lab")
		}
		if len(tops) == 0 {
			return
		}
		for _, top := range tops {
			removeTree(top)
		}
	}
}

// removeTree removes empty cgroups, the innermost first.
func removeTree(top string) {
	var dirs []string
	_ = filepath.WalkDir(top, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, path)
		}
		return nil
	})
	for i := len(dirs) - 1; i >= 0; i-- {
		_ = os.Remove(dirs[i])
	}
}
