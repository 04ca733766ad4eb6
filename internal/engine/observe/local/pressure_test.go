package local

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestPressureOfLocalHost reads the values of the running kernel.
func TestPressureOfLocalHost(t *testing.T) {
	p := localHost{}.pressure(context.Background())
	if !p.OK {
		t.Fatal(p.Why)
	}
	if _, err := os.Stat("/proc/pressure/cpu"); err == nil {
		for name, k := range map[string]cluster.Known[cluster.Pressure]{"cpu": p.Value.CPU, "io": p.Value.IO, "memory": p.Value.Memory} {
			if !k.OK || k.Value.Some < k.Value.Full || k.Value.Some > 100 {
				t.Errorf("%s: %+v", name, k)
			}
		}
	} else if p.Value.CPU.OK || p.Value.CPU.Why == "" {
		t.Errorf("a kernel without pressure: %+v", p.Value.CPU)
	}
	if s := p.Value.Steal; !s.OK || s.Value < 0 || s.Value > 100 {
		t.Errorf("steal: %+v", s)
	}
}

// TestPressureOfFiles reads recorded kernel files, with and without PSI, and for both cgroup versions.
func TestPressureOfFiles(t *testing.T) {
	m := localHost{root: t.TempDir()}
	write := func(name, text string) {
		path := m.underRoot(name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if p := m.psi("cpu"); p.OK || !strings.Contains(p.Why, "psi=1") {
		t.Errorf("no such file: %+v", p)
	}
	write("/proc/pressure/memory", "some avg10=76.85 avg60=49.42 avg300=26.64 total=19478726941\nfull avg10=0.00 avg60=11.00 avg300=0.00 total=0\n")
	if p := m.psi("memory"); !p.OK || p.Value != (cluster.Pressure{Some: 49.42, Full: 11}) {
		t.Errorf("memory: %+v", p)
	}
	write("/proc/pressure/io", "some nonsense\n")
	if p := m.psi("io"); p.OK {
		t.Errorf("nonsense: %+v", p)
	}
	// The quota is on the pod's cgroup, which is the parent of the container's.
	write("/proc/7/cgroup", "0::/kubepods/pod1/etcd\n")
	write("/sys/fs/cgroup/kubepods/pod1/etcd/cpu.stat", "usage_usec 10\nnr_periods 0\nnr_throttled 0\nthrottled_usec 0\n")
	write("/sys/fs/cgroup/kubepods/pod1/cpu.stat", "usage_usec 10\nnr_periods 200\nnr_throttled 90\nthrottled_usec 4000000\n")
	if share, err := m.throttledPercent(7); err != nil || share != 45 {
		t.Errorf("version 2: %g %v", share, err)
	}
	write("/proc/8/cgroup", "4:memory:/x\n2:cpu,cpuacct:/etcd\n1:name=systemd:/y\n")
	write("/sys/fs/cgroup/cpu,cpuacct/etcd/cpu.stat", "nr_periods 10\nnr_throttled 1\nthrottled_time 5\n")
	if share, err := m.throttledPercent(8); err != nil || share != 10 {
		t.Errorf("version 1: %g %v", share, err)
	}
	write("/proc/9/cgroup", "4:memory:/x\n")
	if _, err := m.throttledPercent(9); err == nil {
		t.Error("got a result for a process without a CPU cgroup, want an error")
	}
}
