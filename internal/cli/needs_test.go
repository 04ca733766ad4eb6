package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/help"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
)

// worksWithoutHosts lists the commands that need only the API, the vault, a case or a file.
const worksWithoutHosts = `demo, protect, status, fleet, console, diagnose, explain, changes, undo, undelete, case, cases, apply, resume, rollback, report, cleanup,
workloads, quarantine, quarantine show, quarantine lift, nodes, nodes release, nodes return, nodes hold, nodes replace,
volumes, volumes rebind, volumes restore, apps, backup, browse, export, drill, guard,
vault, vault init, vault ls, vault status, vault get, vault check, vault prove, vault prune, vault hold, vault release, vault complete, vault key, vault key check,
snapshot, snapshot inspect, snapshot check, snapshot salvage, snapshot restore, snapshot diff, snapshot status, snapshot ls, snapshot get,
cluster, audit, runbook, power, standby gate, setup, init, known-hosts, known-hosts accept, agent, version`

func TestProviderOwnedCommands(t *testing.T) {
	s := etcdFixture{TB: t, dir: t.TempDir()}
	check(t, os.WriteFile(s.at("salvor.yaml"), fmt.Appendf(nil, "cluster: prod\nmanaged: {server: 'https://127.0.0.1:1', kubeconfig: %s, stateDir: %s}\n", s.at("none"), s.at("state")), 0o600))
	works := strings.Split(strings.ReplaceAll(worksWithoutHosts, "\n", " "), ", ")
	args := map[string]string{"restore": " vault:newest", "nodes repair": " local", "certs rotate-ca": " prepare", "certs rotate-sa-key": " prepare"}
	lines := []string{"salvor diagnose --hash", "salvor diagnose --gone local", "salvor cluster audit --golden " + s.at("golden"), "salvor setup init --add-workers",
		"salvor cluster verify --canary", "salvor vault put-back --target " + s.dir}
	for _, c := range listedBelow(commandTree()) {
		switch name := strings.TrimPrefix(help.ShortPath(c), "salvor "); {
		case slices.Contains(works, name):
		case session.NeedOf(c, name).Check(cluster.Profile{APIOnly: true}) == nil:
			t.Errorf("declare what %q needs, or add it to worksWithoutHosts", name)
		default:
			lines = append(lines, c.CommandPath()+args[name], help.ShortPath(c)+args[name])
		}
	}
	for _, line := range lines {
		if out := s.salvor(exit.Error, strings.Fields(line)[1:]...); !strings.Contains(out, cluster.ErrManaged.Error()) || strings.Count(out, "\n") != 1 {
			t.Errorf("%s: got %q, want one line with %q", line, out, cluster.ErrManaged)
		}
	}
}

// worksWithEmbeddedMembers lists the commands that support k3s, or that read no salvor.yaml.
const worksWithEmbeddedMembers = `demo, protect, status, fleet, console, diagnose, changes, explain, recover, restore, undo, undelete,
case, cases, evidence, plan, apply, resume, rollback, report, cleanup, workloads, quarantine, quarantine show, quarantine lift,
nodes, nodes release, nodes return, nodes hold, nodes replace, volumes, volumes rebind, volumes restore, apps,
backup, timeline, browse, export, drill, guard, vault, vault init, vault ls, vault status, vault get, vault put-back, vault check,
vault prove, vault prune, vault hold, vault release, vault complete, vault key, vault key check, snapshot, snapshot inspect,
snapshot check, snapshot salvage, snapshot restore, snapshot diff, snapshot status, snapshot ls, snapshot get, cluster, verify,
audit, runbook, certs, certs list, certs renew, power, power on, heal, heal run, heal off, heal on, heal peer, standby gate, balancer,
setup, init, known-hosts, known-hosts accept, agent, version`

func TestDistributionOwnedCommands(t *testing.T) {
	s := etcdFixture{TB: t, dir: t.TempDir()}
	check(t, os.WriteFile(s.at("salvor.yaml"), fmt.Appendf(nil, `cluster: prod
hosts: [{name: cp-1, via: ssh, address: '127.0.0.1:1'}]
members:
- {name: cp-1, host: cp-1, dataDir: %s, clientURLs: ['http://127.0.0.1:2'], peerURLs: ['http://127.0.0.1:3'], run: {systemd: k3s.service, distribution: k3s}}
kubernetes:
  nodes:
  - {host: cp-1, distribution: k3s, kubelet: k3s.service, apiServer: {systemd: k3s.service}, api: 'https://127.0.0.1:4', kubeconfig: /none}
`, s.at("server/db/etcd")), 0o600))
	cfg, err := config.Load(s.at("salvor.yaml"))
	check(t, err)
	works := strings.Split(strings.ReplaceAll(worksWithEmbeddedMembers, "\n", " "), ", ")
	args := map[string]string{"nodes repair": " cp-1", "certs rotate-ca": " prepare", "certs rotate-sa-key": " prepare"}
	for _, c := range listedBelow(commandTree()) {
		name := strings.TrimPrefix(help.ShortPath(c), "salvor ")
		refused := session.NeedOf(c, name).Check(cfg.Profile()) != nil
		if refused == slices.Contains(works, name) {
			t.Errorf("either declare that %q needs a feature that k3s lacks, or list it in worksWithEmbeddedMembers", name)
		}
		if !refused {
			continue
		}
		for _, path := range []string{c.CommandPath(), help.ShortPath(c)} {
			out := s.salvor(exit.Findings, strings.Fields(path + args[name])[1:]...)
			if _, advice, found := strings.Cut(out, "does not support k3s"); !found || !strings.Contains(advice, "`") {
				t.Errorf("%s: got %q, want a refusal that names another command", path, out)
			}
		}
	}
}
