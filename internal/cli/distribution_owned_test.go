package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/help"
)

// worksWithEmbeddedMembers lists the commands that support k3s, or that read no salvor.yaml.
const worksWithEmbeddedMembers = `demo, protect, status, fleet, console, diagnose, explain, recover, restore, undelete,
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
	works := strings.Split(strings.ReplaceAll(worksWithEmbeddedMembers, "\n", " "), ", ")
	args := map[string]string{"nodes repair": " cp-1", "certs rotate-ca": " prepare", "certs rotate-sa-key": " prepare"}
	for _, c := range listedBelow(commandTree()) {
		name, refused := strings.TrimPrefix(help.ShortPath(c), "salvor "), distributionOwned(c) != nil
		if refused == slices.Contains(works, name) {
			t.Errorf("list %q either in distributionOwned or in worksWithEmbeddedMembers", name)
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
