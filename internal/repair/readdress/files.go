package readdress

import (
	"context"
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/startup"
)

// allUnderRoot prepends the root to standard paths.
func (h Host) allUnderRoot(paths ...[]string) (out []string) {
	for _, path := range slices.Concat(paths...) {
		out = append(out, h.underRoot(path))
	}
	return out
}

// textFiles returns the files of the control plane that may contain an address.
func (h Host) textFiles(ctx context.Context, own distro.Addresses) []string {
	var out []string
	for _, m := range h.Config.Members {
		switch {
		case m.Host != h.Name, m.Embedded():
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
		}
		out = append(out, h.allUnderRoot(own.Units[r])...)
	}
	if n.Kubeconfig != "" {
		out = append(out, n.Kubeconfig)
	}
	return append(out, h.allUnderRoot(own.Kubelet, own.Files, distro.Glob(h.Root, "/", "/root/.kube/config", "/etc/hosts"))...)
}

// unmanagedFiles returns the files with an old address whose services Salvor does not restart.
func (h Host) unmanagedFiles(own distro.Addresses) (out []string) {
	for _, path := range h.allUnderRoot(own.Unmanaged, distro.Glob(h.Root, "/", "/etc/haproxy/*.cfg", "/etc/keepalived/*.conf", "/etc/nginx/nginx.conf", "/etc/cni/net.d/*",
		"/etc/salvor/*.yaml", "/home/*/.kube/config")) {
		if data, err := os.ReadFile(path); err == nil && h.Config.Moves.Mentioned(string(data)) {
			out = append(out, path)
		}
	}
	return out
}
