package setup

import (
	"bytes"
	"cmp"
	"context"
	"debug/elf"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// The names of settings, or their prefixes.
const (
	Swap         = "swap"
	HostName     = "host name"
	SysctlPrefix = "sysctl "
	ModulePrefix = "module "
)

// settings returns the host settings that a program checks when it starts. known has the recorded ones.
func (h Host) settings(ctx context.Context, p cluster.Program, known []Item) (items []Item) {
	if version, ok := h.version(ctx, p, known); ok {
		items = append(items, version)
	}
	items = append(items, h.process(p)...)
	if p.Name != "kubelet" && p.Name != "k3s" {
		return items
	}
	add := func(name, value string) { items = append(items, Item{Name: name, Data: []byte(value)}) }
	add(HostName, h.value("/proc/sys/kernel/hostname"))
	add(Swap, cmp.Or(strings.Join(h.SwapDevices(), "\n"), "off"))
	for _, module := range []string{"br_netfilter", "overlay"} {
		state := "loaded"
		if h.File("/sys/module/" + module).Absent {
			state = "not loaded"
		}
		add(ModulePrefix+module, state)
	}
	// Those that pod networks need, that protectKernelDefaults checks, and that limit the kubelet's watches.
	for _, name := range []string{"net/ipv4/ip_forward", "net/bridge/bridge-nf-call-iptables", "vm/overcommit_memory", "vm/panic_on_oom",
		"kernel/panic", "kernel/panic_on_oops", "fs/inotify/max_user_instances", "fs/inotify/max_user_watches"} {
		add(SysctlPrefix+name, h.value("/proc/sys/"+name))
	}
	return items
}

// value returns the content of a file in /proc, or "" if the kernel lacks it.
func (h Host) value(name string) string {
	b, _ := os.ReadFile(h.Path(name))
	return strings.TrimSpace(string(b))
}

// SwapDevices returns the active swap files and devices.
func (h Host) SwapDevices() (devices []string) {
	for line := range strings.Lines(h.value("/proc/swaps")) {
		if strings.HasPrefix(line, "/") {
			devices = append(devices, strings.Fields(line)[0])
		}
	}
	return devices
}

// Command returns the command line of a program's unit. It returns nil if that runs a wrapper, which
// might ignore --version or --help and start the program.
func (h Host) Command(p cluster.Program) []string {
	if p.Unit == "" {
		return nil
	}
	u, err := unitfile.Load(h.Root, h.Name, node.UnitName(p.Unit))
	if err != nil || u.Program() != p.Name {
		return nil
	}
	binary, err := elf.Open(h.Path(u.Command()[0]))
	if err != nil {
		return nil
	}
	defer binary.Close()
	return u.Command()
}

var kubernetesVersion = regexp.MustCompile(`\bv(1\.\d+\.\d+)`)

// KubernetesVersions returns the version with which each unit of Kubernetes would start, by program.
func (h Host) KubernetesVersions(ctx context.Context) map[string]string {
	record, _ := h.Load() // without one, the programs are asked
	all := map[string]string{}
	for _, p := range h.Programs("") {
		if !strings.HasPrefix(p.Name, "kube") && p.Name != "k3s" {
			continue
		}
		item, _ := h.version(ctx, p, record.Programs[p.Name])
		if m := kubernetesVersion.FindSubmatch(item.Data); m != nil {
			all[p.Name] = string(m[1])
		}
	}
	return all
}

func versionName(p cluster.Program) string { return p.Name + " version" }

// version returns the version of a unit's executable. It runs the executable only if that has changed.
func (h Host) version(ctx context.Context, p cluster.Program, known []Item) (Item, bool) {
	command := h.Command(p)
	if command == nil || p.Link == cluster.LinkEndpoint {
		return Item{}, false
	}
	path := node.Resolve(h.Path(command[0]))
	item := Item{Name: versionName(p), Changed: h.File(h.withoutRoot(path)).Changed}
	if old, ok := find(known, item.Name); ok && old.Changed.Equal(item.Changed) {
		return old, true
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, path, "--version").Output()
	item.Data, _, _ = bytes.Cut(out, []byte("\n"))
	return item, err == nil
}
