package chain

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// LogCommand returns the shell command that shows the end of a program's log, or "" if it has none.
func LogCommand(p cluster.Program) string {
	switch {
	case p.Unit != "":
		return "journalctl -u " + cmdline.QuoteShell(p.Unit) + " -n 50 --no-pager"
	case p.Manifest != "":
		name := cmdline.QuoteShell(p.Name)
		return `tail -n 50 "$(ls -t /var/log/pods/kube-system_` + name + "-*/" + name + `/*.log | head -1)"`
	}
	return ""
}

// LogCommandOf returns the shell command that shows why a link of a host may fail. program is the one
// that fails, if that is known.
func LogCommandOf(cfg cluster.Config, h cluster.HostFacts, link cluster.LinkName, program string) string {
	n, _ := cfg.Node(h.Name)
	p := programNamed(h, program)
	if p.Name == "" {
		p = configuredProgram(cfg, h, link)
	}
	neverRan := p.Manifest != "" && p.Link != "" && !p.Running() && !p.Fatal
	for _, m := range cfg.Members {
		switch own := m.Host == h.Name && link == cluster.LinkEtcd; {
		case own && m.Run.Docker != "":
			return "docker logs --tail 50 " + cmdline.QuoteShell(m.Run.Docker)
		case own && m.Run.Process != nil && m.Run.Process.Log != "":
			return "tail -n 50 " + cmdline.QuoteShell(m.Run.Process.Log)
		}
	}
	switch {
	case neverRan, link == cluster.LinkKubelet:
		return LogCommand(cluster.Program{Unit: n.Unit()})
	case link == cluster.LinkEndpoint && LogCommand(p) == "":
		return "kubectl --kubeconfig " + cmdline.QuoteShell(cmp.Or(n.Kubeconfig, "/etc/kubernetes/admin.conf")) + " get nodes -v6"
	}
	return cmp.Or(LogCommand(p), "journalctl -b -p warning -n 50 --no-pager")
}

// configuredProgram returns a link's main program as salvor.yaml describes it.
func configuredProgram(cfg cluster.Config, h cluster.HostFacts, link cluster.LinkName) cluster.Program {
	n, _ := cfg.Node(h.Name)
	member := slices.IndexFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == h.Name })
	_, embedded := cfg.EmbeddedMember(h.Name)
	role := map[cluster.LinkName]cluster.Role{cluster.LinkAPIServer: cluster.RoleAPIServer, cluster.LinkControllers: cluster.RoleControllerManager}[link]
	switch {
	case member >= 0 && (link == cluster.LinkEtcd || embedded && role != ""):
		run := cfg.Members[member].Run
		return cluster.Program{Name: "etcd", Unit: run.Systemd, Manifest: run.StaticPod}
	case role != "":
		return cluster.Program{Name: string(role), Unit: n.Component(role).Systemd, Manifest: n.Component(role).StaticPod}
	case link == cluster.LinkRuntime:
		if s, known := runtimeOf(h); known {
			return cluster.Program{Unit: s.Unit}
		}
	}
	return cluster.Program{}
}
