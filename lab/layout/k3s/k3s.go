// Package k3s installs k3s with embedded etcd, with the units and files that its install script writes.
package k3s

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/salvor-project/salvor/lab/layout"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// The paths on a server.
const (
	DataDir   = "/var/lib/rancher/k3s"
	ServerDir = DataDir + "/server"
	EtcdDir   = ServerDir + "/db/etcd"
	ConfigDir = "/etc/rancher/k3s"
)

// Unit returns the name of a machine's k3s unit.
func Unit(m machine.Machine) string {
	if m.Role == machine.Worker {
		return "k3s-agent.service"
	}
	return "k3s.service"
}

// Up installs the cluster and waits until it is ready. The first server generates the token.
func Up(ctx context.Context, c *layout.Cluster) error {
	if err := c.CreateMachines(ctx); err != nil {
		return err
	}
	first := c.Lab.Machines[0]
	if err := install(ctx, c, first, ""); err != nil {
		return err
	}
	token, err := machine.Exec(ctx, first, "cat", ServerDir+"/token")
	if err != nil {
		return err
	}
	kubeconfig, err := machine.Exec(ctx, first, "sed", "s/127.0.0.1/"+machine.Virtual+"/", ConfigDir+"/k3s.yaml")
	if err != nil {
		return err
	}
	if err := os.WriteFile(state.Kubeconfig(), []byte(kubeconfig), 0o600); err != nil {
		return err
	}
	if err := layout.StartBalancer(ctx, c.Lab); err != nil {
		return err
	}
	for _, m := range c.Lab.Machines[1:] { // etcd accepts one learner at a time
		if err := install(ctx, c, m, strings.TrimSpace(token)); err != nil {
			return err
		}
	}
	return c.WaitReady(ctx)
}

// install writes a machine's files, starts k3s and waits until it has told systemd that it is ready.
func install(ctx context.Context, c *layout.Cluster, m machine.Machine, token string) error {
	done := c.Tell.Step("install k3s on %s", m.Name)
	for path, text := range files(m, c.Lab.Machines[0], token) {
		mode := os.FileMode(0o600)
		if strings.HasSuffix(path, ".service") {
			mode = 0o644
		}
		if err := c.Site.Write(m, path, text, mode); err != nil {
			return err
		}
	}
	const script = `for link in kubectl crictl; do ln -s k3s /usr/local/bin/$link; done
systemctl enable --now --no-block "$0"
timeout 300 sh -c "until systemctl is-active --quiet $0; do sleep 0.5; done" || { journalctl -u "$0" -n 6 -o cat >&2; exit 1; }`
	if _, err := machine.Exec(ctx, m, "sh", "-ec", script, Unit(m)); err != nil {
		return fmt.Errorf("start %s: %w", Unit(m), err)
	}
	done()
	return nil
}
