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
)

// worksWithoutHosts lists the commands that need only the API, the vault, a case or a file.
const worksWithoutHosts = `demo, protect, status, fleet, console, diagnose, explain, undelete, case, cases, apply, resume, rollback, report, cleanup,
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
	lines := []string{"salvor diagnose --hash", "salvor diagnose --gone local", "salvor audit --golden " + s.at("golden"), "salvor init --add-workers",
		"salvor verify --canary", "salvor vault put-back --target " + s.dir}
	for _, c := range listedBelow(commandTree()) {
		switch name := strings.TrimPrefix(help.ShortPath(c), "salvor "); {
		case slices.Contains(works, name):
		case providerOwned(c) == "":
			t.Errorf("add %q to providerOwned or to worksWithoutHosts", name)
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
