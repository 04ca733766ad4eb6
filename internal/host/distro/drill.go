package distro

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// Drill describes a throwaway control plane, whose network has only the loopback interface.
type Drill struct {
	// Dir is the scratch directory. It has credentials for the drill: tls.crt, tls.key, tokens and kubeconfig.
	Dir string
	// Etcd is the URL of the restored data.
	Etcd           string
	APIServerFlags []string
	// ServerFlags and ServerToken are those of an ArchivedServer.
	ServerFlags []string
	ServerToken string
}

// DrillCommand is one process of a drill.
type DrillCommand struct {
	// Role is the component whose binary it runs, and Program is that binary's name.
	Role      cluster.Role
	Program   string
	Args, Env []string
	// Kubeconfig gives access to the API that it serves. The process may still have to write it.
	Kubeconfig string
	// Confine is true if it uses fixed paths, so that it must not see the host's files.
	Confine bool
}

func (kubeadm) DrillCommands(d Drill) []DrillCommand { return units{}.DrillCommands(d) }

func (units) DrillCommands(d Drill) []DrillCommand {
	kubeconfig := d.Dir + "/kubeconfig"
	address := unroutableAddresses(cmdline.Flags(d.APIServerFlags)["service-cluster-ip-range"])[0]
	return []DrillCommand{
		{Role: cluster.RoleAPIServer, Program: "kube-apiserver", Kubeconfig: kubeconfig, Args: append(slices.Clone(d.APIServerFlags),
			"--etcd-servers="+d.Etcd, "--bind-address=127.0.0.1", "--advertise-address="+address, "--authorization-mode=RBAC",
			"--tls-cert-file="+d.Dir+"/tls.crt", "--tls-private-key-file="+d.Dir+"/tls.key", "--token-auth-file="+d.Dir+"/tokens")},
		{Role: cluster.RoleScheduler, Program: "kube-scheduler", Args: []string{"--kubeconfig=" + kubeconfig, "--leader-elect=false", "--secure-port=0"}},
	}
}

// unroutableAddresses returns an address in the IP family of each service range. The default is IPv4.
func unroutableAddresses(ranges string) (addresses []string) {
	for r := range strings.SplitSeq(ranges, ",") {
		if strings.Contains(r, ":") {
			addresses = append(addresses, "2001:db8::1")
		} else {
			addresses = append(addresses, "192.0.2.1")
		}
	}
	return addresses
}
