package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/lab/layout"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
)

// TestReaddressOne: one control plane is moved to a second address, and that is rolled back.
// Then it loses its address while everything runs.
func TestReaddressOne(t *testing.T) {
	b := newBench(t)
	b.init()
	m := b.lab.Machines[1]
	moves := cluster.Moves{{From: m.Addr, To: "10.77.0.22"}}
	b.shell(m.Name, "ip addr add 10.77.0.22/24 dev eth0")
	b.knowHosts(moves)
	b.run("salvor", "recover", "--yes", "--readdress", moves.String(), "--cases", "cases")
	cases, err := filepath.Glob(filepath.Join(b.dir, "cases", "*", "verdict.json"))
	if err != nil || len(cases) != 1 {
		t.Fatalf("found the cases %v (%v), want one", cases, err)
	}
	b.run("salvor", "rollback", "--yes", filepath.Dir(cases[0]))
	b.shell(m.Name, "ip addr del 10.77.0.22/24 dev eth0; ! grep -rF 10.77.0.22 /etc/kubernetes/manifests /etc/kubernetes/*.conf /var/lib/kubelet/*.env")
	b.awaitScenario("healthy")

	b.changeAddresses(moves)
	b.readdress(moves)
	b.ledger.close()
	b.checkAddresses(moves)
	b.checkRecovered()
}

// TestReaddressAll: all machines and the load balancer get new addresses while they run.
func TestReaddressAll(t *testing.T) {
	b := newBench(t)
	b.init()
	moves := append(b.newAddresses(b.lab.Machines), cluster.Move{From: machine.Virtual, To: "10.77.0.100"})
	b.changeAddresses(moves)
	b.ledger.close()
	if out, _, _ := b.try("salvor", "diagnose"); !strings.Contains(out, "--readdress") {
		t.Errorf("diagnose does not mention --readdress:\n%s", out)
	}
	b.readdress(moves)
	b.checkAddresses(moves)
	b.checkRecovered()
}

// TestNewMachines: the control planes are replaced by blank machines with other names and
// addresses. A bucket and its key are all that is left.
func TestNewMachines(t *testing.T) { newBench(t).recoverOnNewMachines() }

func (b *bench) recoverOnNewMachines() {
	v := b.vault()
	v.backUp()
	b.wipeDataDirs(b.controlPlanes()...)
	b.ledger.close()
	v.reinstallMachines()
	moves := b.newAddresses(b.lab.ControlPlanes())
	b.changeAddresses(moves)
	b.newOperator()
	flags := []string{"--target", v.target, "--identity", v.key}
	putBack := append([]string{"vault", "put-back", "--yes", "--other-machine"}, flags...)
	for _, m := range b.lab.ControlPlanes() {
		b.shell(m.Name, "hostname new-"+m.Name)
		putBack = append(putBack, "--address", m.Name+"=root@"+m.Addr)
	}
	b.run("salvor", putBack...)
	_, said, err := b.try("salvor", append([]string{"recover", "--accept-loss", "unknown"}, flags...)...)
	unnamed := func(m cluster.Move) bool { return !strings.Contains(said, cluster.Moves{m}.String()) }
	if err == nil || !strings.Contains(said, "--readdress ") || slices.ContainsFunc(moves, unnamed) {
		b.Fatalf("recover: %v, want a refusal that names the new addresses:\n%s", err, said)
	}
	b.recover(append(flags, "--readdress", moves.String())...)
	b.nodesReady()
	b.checkAddresses(moves)
	b.ledger.checkKept(v.kept)
	b.scaleUp()
}

// readdress recovers right after the addresses have changed. Members may lose their connections
// while the plan is shown, and the refusal then tells the operator to run the command again.
func (b *bench) readdress(moves cluster.Moves) {
	b.Helper()
	args := []string{"recover", "--yes", "--readdress", moves.String()}
	out, said, err := b.try("salvor", args...)
	if err != nil && strings.Contains(said, workflow.ErrStale.Error()) {
		b.Log(said)
		out, said, err = b.try("salvor", args...)
	}
	if err != nil {
		b.Fatalf("recover: %v\n%s%s", err, out, said)
	}
}

func (b *bench) shell(host, line string) {
	b.Helper()
	if out, err := b.on(host, line); err != nil {
		b.Fatalf("%s on %s: %v: %s", line, host, err, out)
	}
}

func (b *bench) newAddresses(machines []machine.Machine) (out cluster.Moves) {
	for _, m := range machines {
		out = append(out, cluster.Move{From: m.Addr, To: fmt.Sprintf("10.77.0.%d", 110+m.Index)})
	}
	return out
}

// rewrite changes a file of the lab for the duration of the test.
func (b *bench) rewrite(path string, change func(string) string) {
	b.Helper()
	old, err := os.ReadFile(path)
	b.must(err)
	b.must(os.WriteFile(path, []byte(change(string(old))), 0o600))
	b.Cleanup(func() { _ = os.WriteFile(path, old, 0o600) })
}

// knowHosts accepts the machines' SSH host keys at their new addresses.
func (b *bench) knowHosts(moves cluster.Moves) {
	b.rewrite(filepath.Join(state.Dir(), "ssh", "known_hosts"), func(s string) string { return s + moves.Replace(s) })
}

// changeAddresses changes the addresses, routes and load balancer as a network administrator would,
// without stopping or reconfiguring Kubernetes.
func (b *bench) changeAddresses(moves cluster.Moves) {
	b.Helper()
	const change = "ip addr del %s/24 dev eth0 && ip addr add %s/24 dev eth0 && ip route replace default via " + machine.Gateway
	for i, m := range b.lab.Machines {
		if to := moves.Host(m.Addr); to != m.Addr {
			b.shell(m.Name, fmt.Sprintf(change, m.Addr, to))
			b.lab.Machines[i].Addr = to
		}
		b.rewrite(filepath.Join(state.Site().Root(m), "etc", "lab-routes"), moves.Replace)
		b.shell(m.Name, "/etc/lab-routes")
	}
	b.knowHosts(moves)
	b.must(layout.StopBalancer())
	lb, conf := machine.Balancer(), filepath.Join(state.Dir(), "haproxy.cfg")
	b.must(proc.Run(b.ctx, machine.Inside(lb, "sh", "-c", fmt.Sprintf(change, lb.Addr, moves.Host(lb.Addr)))...))
	b.rewrite(conf, moves.Replace)
	b.rewrite(state.Kubeconfig(), moves.Replace)
	b.must(proc.Run(b.ctx, machine.Inside(lb, "haproxy", "-D", "-f", conf)...))
}

// checkAddresses checks that salvor.yaml, the nodes and the ConfigMaps have no old address, and that
// a plain diagnosis finds the cluster healthy.
func (b *bench) checkAddresses(moves cluster.Moves) {
	b.Helper()
	paths := []string{"nodes", "namespaces/default/endpoints/kubernetes"}
	if b.layout != state.K3s {
		paths = append(paths, "namespaces/kube-system/configmaps/kubeadm-config", "namespaces/kube-system/configmaps/kube-proxy",
			"namespaces/kube-public/configmaps/cluster-info")
	}
	for _, path := range paths {
		b.until(path+" without old addresses", func() error {
			var o struct{ Data, Subsets, Items any }
			if err := b.api(http.MethodGet, "/api/v1/"+path, nil, &o); err != nil {
				return err
			}
			text, _ := json.Marshal(o)
			if moves.Mentioned(string(text)) {
				return fmt.Errorf("the object still has an old address of %s", moves)
			}
			return nil
		})
	}
	b.awaitScenario("healthy")
}
