package readdress

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
)

// glob returns the files that match standard paths, without hidden ones.
func (h Host) glob(patterns ...string) (out []string) {
	for _, p := range patterns {
		matches, _ := filepath.Glob(h.underRoot(p)) // the patterns are well-formed
		out = append(out, matches...)
	}
	return slices.DeleteFunc(out, func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") })
}

func (h Host) unitFiles(unit string) (out []string) {
	for _, dir := range []string{"/etc/systemd/system/", "/usr/lib/systemd/system/"} {
		out = append(out, h.glob(dir+node.UnitName(unit), dir+node.UnitName(unit)+".d/*.conf")...)
	}
	return out
}

// textFiles returns the files of the control plane that may contain an address.
func (h Host) textFiles(ctx context.Context) []string {
	var out []string
	for _, m := range h.Config.Members {
		switch {
		case m.Host != h.Name:
		case m.Run.StaticPod != "":
			out = append(out, m.Run.StaticPod)
		case m.Run.Systemd != "":
			if s, err := startup.Read(ctx, m); err == nil { // the member's own facts report the error
				out = append(out, s.Files()...)
			}
		}
	}
	n, ok := h.Config.Node(h.Name)
	if !ok {
		return out
	}
	for _, r := range cluster.Roles() {
		if c := n.Component(r); c.StaticPod != "" {
			out = append(out, c.StaticPod)
		} else if c.Systemd != "" {
			out = append(out, h.unitFiles(c.Systemd)...)
		}
	}
	if n.Kubeconfig != "" {
		out = append(out, n.Kubeconfig)
	}
	return slices.Concat(out, h.kubeletFiles(), h.glob("/etc/kubernetes/manifests/*", "/etc/kubernetes/*.conf",
		"/etc/kubernetes/kubeadm-*.yaml", "/root/.kube/config", "/etc/hosts"))
}

// unmanagedFiles returns the files with an old address whose services Salvor does not restart.
func (h Host) unmanagedFiles() (out []string) {
	for _, path := range h.glob("/etc/haproxy/*.cfg", "/etc/keepalived/*.conf", "/etc/nginx/nginx.conf", "/etc/cni/net.d/*",
		"/etc/salvor/*.yaml", "/home/*/.kube/config") {
		if data, err := os.ReadFile(path); err == nil && h.Config.Moves.Mentioned(string(data)) {
			out = append(out, path)
		}
	}
	return out
}
