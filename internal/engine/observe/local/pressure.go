package local

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// Steal time is sampled for stealWindow, unless it stays below lowSteal percent during shortStealWindow.
const (
	stealWindow      = 400 * time.Millisecond
	shortStealWindow = 100 * time.Millisecond
	lowSteal         = 5
)

// pressure reads the host's pressure stall information, steal time and CPU throttling. Steal time is
// unknown if only the host's files are available, as in tests.
func (h localHost) pressure(ctx context.Context) cluster.Known[cluster.PressureFacts] {
	p := cluster.PressureFacts{CPU: h.psi("cpu"), IO: h.psi("io"), Memory: h.psi("memory")}
	p.Steal = probe.Value(ctx, func() (float64, error) { return h.steal(ctx) })
	if running, err := h.runningProcesses(); err == nil {
		if e, ok := running["etcd"]; ok {
			p.Throttled = probe.Value(ctx, func() (float64, error) { return h.throttledPercent(e.PID) })
		}
	}
	return cluster.Is(p)
}

// psi reads one file of /proc/pressure (Linux, Documentation/accounting/psi.rst).
func (h localHost) psi(what string) cluster.Known[cluster.Pressure] {
	var stats procfs.PSIStats
	table, err := procfs.NewFS(h.underRoot(proc.Root))
	if err == nil {
		stats, err = table.PSIStatsForResource(what)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return cluster.WithReason(cluster.ReasonUnavailable, cluster.Unknown[cluster.Pressure]("the kernel does not report pressure stall information (enable it with the boot parameter psi=1)"))
	case err != nil || stats.Some == nil:
		return cluster.Unknown[cluster.Pressure]("read /proc/pressure/%s: %v", what, cmp.Or(err, i18n.Errorf("no avg60 value found")))
	}
	return cluster.Is(cluster.Pressure{Some: stats.Some.Avg60, Full: cmp.Or(stats.Full, &procfs.PSILine{}).Avg60})
}

// steal returns the percentage of CPU time that the hypervisor takes.
func (h localHost) steal(ctx context.Context) (float64, error) {
	if !h.isLive() {
		return 0, errOffline
	}
	totalBefore, stolenBefore, err := cpuTimes()
	if err != nil {
		return 0, err
	}
	if percent, err := stealAfter(ctx, shortStealWindow, totalBefore, stolenBefore); err == nil && percent < lowSteal {
		return percent, nil
	}
	return stealAfter(ctx, stealWindow-shortStealWindow, totalBefore, stolenBefore)
}

// stealAfter pauses, and returns the percentage of CPU time that was stolen since an earlier cpuTimes.
func stealAfter(ctx context.Context, pause time.Duration, totalBefore, stolenBefore float64) (float64, error) {
	if err := wait.Sleep(ctx, pause); err != nil {
		return 0, err
	}
	totalAfter, stolenAfter, err := cpuTimes()
	if err != nil {
		return 0, err
	}
	if totalAfter <= totalBefore || stolenAfter < stolenBefore {
		return 0, i18n.Errorf("the CPU time counters did not advance")
	}
	return 100 * (stolenAfter - stolenBefore) / (totalAfter - totalBefore), nil
}

// cpuTimes returns the total and the stolen time of all CPUs, in seconds.
func cpuTimes() (all, stolen float64, err error) {
	table, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, 0, err
	}
	stat, err := table.Stat()
	c := stat.CPUTotal // guest time is already included in user time
	return c.User + c.Nice + c.System + c.Idle + c.Iowait + c.IRQ + c.SoftIRQ + c.Steal, c.Steal, err
}

// throttledPercent returns the percentage of scheduling periods in which a process's cgroup was throttled,
// since the cgroup was created.
func (h localHost) throttledPercent(pid int) (float64, error) {
	groups, err := proc.At(h.underRoot(proc.Root), pid).Cgroups()
	if err != nil {
		return 0, err
	}
	worst, seen := 0.0, false
	for _, group := range groups {
		for _, dir := range cpuGroups(group) {
			if share, err := h.throttledIn(dir); err == nil {
				worst, seen = max(worst, share), true
			}
		}
	}
	if !seen {
		return 0, i18n.Errorf("none of the process's cgroups reports CPU throttling")
	}
	return worst, nil
}

// cpuGroups returns the cgroup directory of a process, and all its parents, since any
// of them can have a quota. In cgroup v1, only the cpu controller counts (cgroups(7)).
func cpuGroups(group procfs.Cgroup) []string {
	if len(group.Controllers) > 0 && !slices.Contains(group.Controllers, "cpu") {
		return nil
	}
	root := path.Join("/sys/fs/cgroup", strings.Join(group.Controllers, ","))
	var out []string
	for g := path.Clean("/" + group.Path); ; g = path.Dir(g) {
		out = append(out, path.Join(root, g))
		if g == "/" {
			return out
		}
	}
}

// throttledIn reads one cgroup's cpu.stat.
func (h localHost) throttledIn(dir string) (float64, error) {
	b, err := os.ReadFile(h.underRoot(filepath.Join(dir, "cpu.stat")))
	if err != nil {
		return 0, err
	}
	var periods, throttled float64
	for line := range strings.Lines(string(b)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		n, err := strconv.ParseFloat(value, 64)
		if err != nil {
			continue
		}
		switch name {
		case "nr_periods":
			periods = n
		case "nr_throttled":
			throttled = n
		}
	}
	if periods == 0 {
		return 0, nil // no quota was ever set
	}
	return 100 * throttled / periods, nil
}
