package fault

import (
	"context"
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
)

const (
	k3sServer = "k3s.service"
	// k3sActs is why k3s's faults cannot be healed.
	k3sActs = "k3s acts on the change when it starts; recover the cluster"
)

// whileK3sStopped stops k3s, runs a shell script, and starts k3s even if the script fails. The script
// has the variables DATA, SERVER and CONFIG (k3s's directories), and the options in upper case.
func whileK3sStopped(script string) InjectFunc {
	return func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
		args := []string{"env", "DATA=" + k3s.DataDir, "SERVER=" + k3s.ServerDir, "CONFIG=" + k3s.ConfigDir}
		for name, value := range s.Options {
			args = append(args, strings.ToUpper(name)+"="+value)
		}
		const stop = `systemctl stop "$0"; trap 'systemctl start --no-block "$0"' EXIT; `
		_, err := machine.Exec(ctx, m, append(args, "bash", "-ec", stop+script, k3s.Unit(m))...)
		return map[string]string{}, err
	}
}

// serverFault returns a fault that runs a script on a stopped server; see whileK3sStopped.
func serverFault(name, description, script string, options ...Option) Fault {
	return Fault{Name: name, Description: description, Options: options, Irreversible: k3sActs,
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			if m.Role != machine.ControlPlane {
				return nil, fmt.Errorf("%s is an agent: name a server", m.Name)
			}
			return whileK3sStopped(script)(ctx, s, m)
		}}
}

// deleteDB applies the last step of k3s's reset procedure without the others.
func deleteDB() Fault {
	return serverFault("delete-db",
		"delete server/db; the first server starts an empty cluster, and any other is refused as a duplicate node name",
		`rm -rf "$SERVER/db"`)
}

// reinstall leaves what a new disk has after the original install command (k3s-io/k3s#12782).
func reinstall() Fault {
	return Fault{
		Name:         "reinstall",
		Description:  "delete k3s's data, keys and node password; the first server starts a cluster with new keys, and an agent's password is rejected",
		Irreversible: k3sActs,
		Inject:       whileK3sStopped(`rm -rf "$DATA" /etc/rancher/node`),
	}
}

// startOnSQLite leaves the unit that the install script writes if it is run again without arguments.
// That goes unnoticed for as long as etcd's data exists.
func startOnSQLite() Fault {
	return serverFault("start-on-sqlite",
		"remove cluster-init and server from the settings and delete etcd's data, so that k3s starts an empty cluster on SQLite",
		`sed -i -E "/'(--cluster-init|--server|https:.*)'/d" /etc/systemd/system/k3s.service
		sed -i '/^server:/d' "$CONFIG/config.yaml" "$CONFIG"/config.yaml.d/*.yaml
		systemctl daemon-reload
		rm -rf "$SERVER/db/etcd"`)
}

// deleteNode deletes a Node object, which also removes its etcd member (k3s-io/k3s#13623).
func deleteNode() Fault {
	return Fault{
		Name:         "delete-node",
		Description:  "delete the Node object; k3s removes the server's member, which leaves a tombstone that the first server cannot start with",
		Options:      []Option{{"restart", "false", "restart the server once it has left the tombstone"}},
		Irreversible: "the member is removed; recover it",
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			_, err := s.k3sKubectl(ctx, m, "delete", "node", m.Name, "--wait=false")
			if err == nil && s.Options["restart"] == "true" {
				const restart = `until [ -e "$0" ]; do sleep 0.2; done; systemctl restart --no-block ` + k3sServer
				_, err = machine.Exec(ctx, m, "timeout", "120", "sh", "-c", restart, k3s.ServerDir+"/db/etcd/tombstone")
			}
			return nil, err
		},
	}
}

// k3sKubectl runs kubectl on m, or on the first server if m is an agent.
func (s *Env) k3sKubectl(ctx context.Context, m machine.Machine, args ...string) (string, error) {
	if m.Role != machine.ControlPlane {
		m = s.Lab.ControlPlanes()[0]
	}
	return machine.Exec(ctx, m, append([]string{"kubectl", "--kubeconfig", k3s.ConfigDir + "/k3s.yaml", "--request-timeout=20s"}, args...)...)
}

// changeNodeIP moves a server to a second address, as for a private network.
func changeNodeIP() Fault {
	return serverFault("change-node-ip",
		"add an address and make it the node-ip, so that k3s reports that the server is not a member of the etcd cluster",
		`ip address add "$ADDRESS/24" dev eth0
		sed -i '/^node-ip:/d' "$CONFIG/config.yaml"
		echo "node-ip: $ADDRESS" >>"$CONFIG/config.yaml"`,
		Option{"address", "10.77.0.42", "the new address"})
}

// newerFiles edits the file that most reports of this failure name.
func newerFiles() Fault {
	return serverFault("newer-files",
		"change the agents' password in cred/passwd, so that k3s refuses to start with a file that is newer than the datastore",
		`sed -i 's/^[^,]*,node,/changed-by-hand,node,/' "$SERVER/cred/passwd"`)
}

// wrongToken is what a provisioning tool does that generates a token on each run.
func wrongToken() Fault {
	return serverFault("wrong-token",
		"put another token into config.yaml, so that k3s cannot decrypt its bootstrap data",
		`sed -i '/^token:/d' "$CONFIG/config.yaml"
		echo 'token: not-the-token' >>"$CONFIG/config.yaml"`)
}
