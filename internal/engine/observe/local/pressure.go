package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
)


// stealWindow is how long CPU time is sampled to measure the steal time.
const stealWindow = 400 * time.Millisecond

// pressure reads the host's pressure stall information, steal time and CPU throttling. Steal time is
// unknown if only the host's files are available, as in tests.
func (m localHost) pressure(ctx context.Context) cluster.Known[cluster.PressureFacts] {
	p := cluster.PressureFacts{CPU: m.psi("cpu"), IO: m.psi("io"), Memory: m.psi("memory")}
	p.Steal = probe.Value(ctx, func() (float64, error) { return m.steal(ctx) })
	if running, err := m.running(); err == nil {
		if e, ok := running["etcd"]; ok {
			p.Throttled = probe.Value(ctx, func() (float64, error) { return m.throttled(e.PID) })
		}
	}
	return cluster.Is(p)
}

// psi reads one file of /proc/pressure.
func (m localHost) psi(what string) cluster.Known[cluster.Pressure] {
	b, err := m.read("/proc/pressure/" + what)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return cluster.Unknown[cluster.Pressure]("the kernel does not report pressure stall information (enable it with the boot parameter psi=1)")
	case err != nil:
		return cluster.Unknown[cluster.Pressure]("%v", err)
	}
	p, err := parsePressure(string(b))
	if err != nil {
		return cluster.Unknown[cluster.Pressure]("read /proc/pressure/%s: %v", what, err)
	}
	return cluster.Is(p)
}

// parsePressure parses lines such as "some avg10=0.00 avg60=1.50 avg300=0.30 total=7"
// (Linux, Documentation/accounting/psi.rst).
func parsePressure(text string) (cluster.Pressure, error) {
	var p cluster.Pressure
	seen := false
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < 3 {
			continue
		}
		minute, ok := strings.CutPrefix(words[2], "avg60=")
		if !ok {
			continue
		}
		share, err := strconv.ParseFloat(minute, 64)
		if err != nil {
			return p, err
		}
		switch words[0] {
		case "some":
			p.Some, seen = share, true
		case "full":
			p.Full = share
		}
	}
	if !seen {
		return p, i18n.Errorf("no avg60 value found")
	}
	return p, nil
}

// steal returns the percentage of CPU time that the hypervisor took during stealWindow.
func (m localHost) steal(ctx context.Context) (float64, error) {
	if !m.isLive() {
		return 0, errOffline
	}
	all, stolen, err := m.cpuTimes()
	if err != nil {
		return 0, err
	}
	if err := wait.Sleep(ctx, stealWindow); err != nil {
		return 0, err
	}
	allThen, stolenThen, err := m.cpuTimes()
	if err != nil {
		return 0, err
	}
	if allThen <= all || stolenThen < stolen {
		return 0, i18n.Errorf("the CPU time counters did not advance")
	}
	return 100 * (stolenThen - stolen) / (allThen - all), nil
}

// cpuTimes returns the total and the stolen time of all CPUs, in ticks
// (proc_stat(5): user nice system idle iowait irq softirq steal).
func (m localHost) cpuTimes() (all, stolen float64, err error) {
	b, err := m.read("/proc/stat")
	if err != nil {
		return 0, 0, err
	}
	line, _, _ := strings.Cut(string(b), "\n")
	words := strings.Fields(line)
	if len(words) < 9 || words[0] != "cpu" {
		return 0, 0, i18n.Errorf("read /proc/stat: unexpected first line %q", line)
	}
	for i, w := range words[1:9] { // guest time is already included in user time
		ticks, err := strconv.ParseFloat(w, 64)
		if err != nil {
			return 0, 0, i18n.Errorf("read /proc/stat: %w", err)
		}
		all += ticks
		if i == 7 {
			stolen = ticks
		}
	}
	return all, stolen, nil
}

// throttled returns the percentage of scheduling periods in which a process's cgroup was throttled,
// since the cgroup was created.
func (m localHost) throttled(pid int) (float64, error) {
	b, err := m.read(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return 0, err
	}
	worst, seen := 0.0, false
	for line := range strings.Lines(string(b)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		for _, dir := range cpuGroups(parts[1], parts[2]) {
			if share, err := m.throttledIn(dir); err == nil {
				worst, seen = max(worst, share), true
			}
		}
	}
	if !seen {
		return 0, i18n.Errorf("none of the process's cgroups reports CPU throttling")
	}
	return worst, nil
}

// cpuGroups returns the cgroup directory for a line of /proc/PID/cgroup, and all its parents, since any
// of them can have a quota. In cgroup v1, only the cpu controller counts (cgroups(7)).
func cpuGroups(controllers, group string) []string {
	root := ""
	switch {
	case controllers == "":
		root = "/sys/fs/cgroup"
	case controllers == "cpu" || strings.HasPrefix(controllers, "cpu,") || strings.HasSuffix(controllers, ",cpu"):
		root = "/sys/fs/cgroup/" + controllers
	default:
		return nil
	}
	var out []string
	for g := path.Clean("/" + group); ; g = path.Dir(g) {
		out = append(out, path.Join(root, g))
		if g == "/" {
			return out
		}
	}
}

// throttledIn reads one cgroup's cpu.stat.
func (m localHost) throttledIn(dir string) (float64, error) {
	b, err := os.ReadFile(m.underRoot(filepath.Join(dir, "cpu.stat")))
	if err != nil {
		return 0, err
	}
	var periods, stopped float64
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
			stopped = n
		}
	}
	if periods == 0 {
		return 0, nil // no quota was ever set
	}
	return 100 * stopped / periods, nil
}
