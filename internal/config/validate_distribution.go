package config

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// checkDistributions checks that each server with an embedded member is described as one unit. If its
// member and its node disagreed, a rebuild could leave the server running.
func (v *validator) checkDistributions() {
	for i, m := range v.cfg.Members {
		path := []any{"members", i, "run"}
		v.checkDistribution(path, m.Run.Distribution)
		n, _ := v.cfg.Node(m.Host)
		switch {
		case m.Run.Distribution != v.cfg.Members[0].Run.Distribution:
			v.add(subPath(path, "distribution"), "must be the same for all members")
		case !m.Embedded():
		case m.Run.Systemd == "":
			v.add(subPath(path, "systemd"), "is required with distribution: the unit that runs the server")
		case n.Distribution != m.Run.Distribution || !sameUnit(n.Kubelet, m.Run.Systemd) || !sameUnit(n.APIServer.Systemd, m.Run.Systemd):
			v.add(path, "host %s must be listed in kubernetes.nodes with distribution %s, and with %s as kubelet and apiServer.systemd", m.Host, m.Run.Distribution, m.Run.Systemd)
		case m.WALDir != "" || !strings.HasSuffix(filepath.Clean(m.DataDir), "/server/db/etcd"):
			v.add([]any{"members", i, "dataDir"}, "must be server/db/etcd below the server's own data-dir, without a separate walDir")
		}
	}
	for i, n := range v.cfg.Kubernetes.Nodes {
		path := []any{"kubernetes", "nodes", i}
		v.checkDistribution(path, n.Distribution)
		_, isServer := v.cfg.EmbeddedMember(n.Host)
		switch {
		case n.Distribution == "":
		case n.Kubelet == "":
			v.add(subPath(path, "kubelet"), "is required with distribution: the unit that runs the server or agent")
		case n.ControllerManager != (cluster.Component{}) || n.Scheduler != (cluster.Component{}):
			v.add(path, "omit controllerManager and scheduler: they are part of the server's unit")
		case n.APIServer != (cluster.Component{}) && !isServer:
			v.add(subPath(path, "apiServer"), "needs a member with run.distribution on host %s: servers without embedded etcd are not supported", n.Host)
		}
	}
}

func (v *validator) checkDistribution(parent []any, d cluster.Distribution) {
	if d != "" && d != cluster.K3s {
		v.add(subPath(parent, "distribution"), "unsupported distribution %q: use %s, or omit this field if etcd and the kubelet are separate programs", d, cluster.K3s)
	}
}

func sameUnit(a, b string) bool {
	return strings.TrimSuffix(a, ".service") == strings.TrimSuffix(b, ".service")
}
