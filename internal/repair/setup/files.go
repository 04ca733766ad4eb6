package setup

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/host/unitfile"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// HostsFile is the path of the hosts file.
const HostsFile = "/etc/hosts"

// AdminKubeconfig is the kubeconfig that kubeadm writes for administrators.
const AdminKubeconfig = "/etc/kubernetes/admin.conf"

const keepalivedConfig = "/etc/keepalived/keepalived.conf"

// maxFiles limits how many files are read for one program.
const maxFiles = 100

// Files returns the files that define a program, and those that they refer to, even if they are missing.
func (h Host) Files(p cluster.Program) (items []Item) {
	names := h.definitions(p)
	for i := 0; i < len(names) && len(items) < maxFiles; i++ {
		if slices.Index(names, names[i]) < i || h.isState(names[i]) {
			continue
		}
		item := h.File(names[i])
		items, names = append(items, item), append(names, references(item)...)
	}
	return items
}

// definitions returns the files that a program or its supervisor reads without being told to.
func (h Host) definitions(p cluster.Program) (names []string) {
	if p.Manifest != "" {
		return []string{p.Manifest}
	}
	if p.Unit != "" {
		for _, path := range unitfile.Files(h.Root, node.UnitName(p.Unit)) {
			names = append(names, h.withoutRoot(path))
		}
	}
	patterns := map[string][]string{
		"containerd":    {"/etc/containerd/config.toml", "/etc/containerd/conf.d/*.toml"},
		"crio":          {"/etc/crio/crio.conf", "/etc/crio/crio.conf.d/*"},
		"docker":        {"/etc/docker/daemon.json"},
		"haproxy":       {"/etc/haproxy/haproxy.cfg"},
		"keepalived":    {keepalivedConfig},
		"k3s":           {"/etc/rancher/k3s/config.yaml", "/etc/rancher/k3s/config.yaml.d/*", "/etc/rancher/k3s/registries.yaml", HostsFile},
		"kubelet":       {HostsFile, "/etc/cni/net.d/*.conf*"},
		cluster.Kubectl: {AdminKubeconfig, HostsFile},
	}
	if p.Name == "kubelet" {
		names = append(names, h.kubeletFiles(p)...)
	}
	return append(names, h.Glob(patterns[p.Name]...)...)
}

// kubeletFiles returns the kubelet's configuration files that no flag names. If one does and is invalid,
// ReadKubelet falls back to the usual files, which the kubelet does not.
func (h Host) kubeletFiles(p cluster.Program) []string {
	k := node.ReadKubelet(h.Path("/"), h.Name, p.Unit)
	return slices.DeleteFunc(k.Files, func(name string) bool {
		isDropIn := k.Flags["config-dir"] != "" && hostfiles.Covered(name, []string{k.Flags["config-dir"]})
		return k.Flags["config"] != "" && !isDropIn
	})
}

// pkiFiles returns the certificates, keys and kubeconfigs that kubeadm generates on a control plane node.
func (h Host) pkiFiles() (names []string) {
	n, _ := h.Config.Node(h.Name)
	layout := distro.OfNode(n).Layout(h.Root, n)
	i := slices.IndexFunc(layout.PKIDirs, func(dir string) bool { return !h.File(filepath.Join(dir, layout.ServerCA)).Absent })
	if i < 0 || n.API == "" || layout.Combined != nil {
		return nil
	}
	for _, c := range layout.Certificates {
		names = append(names, filepath.Join(layout.PKIDirs[i], c.File), filepath.Join(layout.PKIDirs[i], c.Key))
	}
	return append(names, AdminKubeconfig, filepath.Join(layout.ConfigDir, "super-admin.conf"))
}

// isState reports whether a path belongs to the kernel, to a running program or to Salvor.
func (h Host) isState(name string) bool {
	dirs := []string{"/dev", "/proc", "/sys", "/run", "/var/run", "/var/log", "/var/lib/rancher"}
	for _, m := range h.Config.Members {
		dirs = append(dirs, filepath.Join(m.DataDir, "member"), m.WAL())
	}
	return hostfiles.Covered(name, dirs) || strings.Contains(filepath.Base(name), "salvor")
}

// reference matches a flag, field or variable that names an input file.
var reference = regexp.MustCompile(`(?i)([\w-]*(?:file|config|conf|certificate|key|authority))"?[=: ] *["']?-?(/[\w.@+/-]+)`)

// references returns the files that a file refers to.
func references(item Item) (names []string) {
	if item.Link != "" {
		return []string{item.Target()}
	}
	if item.IsPEM() {
		return nil
	}
	if pod, err := staticpod.Read(item.Data); err == nil {
		for _, inside := range pod.Main().FileFlags() {
			if name, mounted := pod.Main().OnHost(inside); mounted {
				names = append(names, name)
			}
		}
		return names
	}
	if IsNetworkConfig(item) { // its plugin keeps rewriting the files that it names
		return nil
	}
	for line := range strings.Lines(string(item.Data)) {
		line, _, _ = strings.Cut(line, "#")
		for _, m := range reference.FindAllStringSubmatch(line, -1) {
			if setting := strings.ToLower(m[1]); !strings.Contains(setting, "log") && !strings.Contains(setting, "bootstrap") {
				names = append(names, filepath.Clean(m[2]))
			}
		}
	}
	return names
}
