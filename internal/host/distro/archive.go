package distro

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Archiver lists the files to back up, and knows how to serve a copy of the data in a drill.
type Archiver interface {
	// Archive describes what a backup needs from a node whose files are below root. For the zero Node,
	// it returns only the paths of a default installation. After an error, the result is partial.
	Archive(root string, n cluster.Node) (Archive, error)
	// DrillCommands returns the processes of a throwaway control plane, starting with the one that
	// serves the API.
	DrillCommands(d Drill) []DrillCommand
}

// Archive describes what a backup needs from a host.
type Archive struct {
	// Optional has glob patterns of files and directories. Without one of Required, a backup is incomplete.
	Optional, Required []string
	// Programs are needed to rebuild the host. A backup does not contain them.
	Programs []string
	// Server is set if one process runs the host's whole control plane.
	Server *ArchivedServer
}

// ArchivedServer describes a server at the time of a backup, and is stored with its files.
type ArchivedServer struct {
	// Tokens are secrets. They differ from each other during a token rotation.
	Tokens []string `json:"tokens,omitempty"`
	// Dir holds the files that the server generates for its cluster. Only its owner may read it.
	Dir string `json:"dir"`
	// Authorities are the CA certificates with which it signs.
	Authorities []string `json:"authorities,omitempty"`
	// Identity lists files that are unique to the cluster. No rotation changes all of them.
	Identity []string `json:"identity,omitempty"`
	// Settings lists the unit and configuration files.
	Settings []string `json:"settings,omitempty"`
	// NodeIdentity lists the files that are unique to this installation.
	NodeIdentity []string `json:"nodeIdentity,omitempty"`
	// Flags are those that affect how the data is read. APIServerFlags are passed on to the API server.
	Flags          []string `json:"flags,omitempty"`
	APIServerFlags []string `json:"apiServerFlags,omitempty"`
}

// UnitPaths returns where the files of a systemd service can be. The name may be a glob pattern.
func UnitPaths(units ...string) (paths []string) {
	for _, dir := range []string{"/etc/systemd/system/", "/usr/lib/systemd/system/", "/lib/systemd/system/"} {
		for _, u := range units {
			paths = append(paths, dir+node.UnitName(u), dir+node.UnitName(u)+".d")
		}
	}
	return paths
}

func (kubeadm) Archive(root string, n cluster.Node) (Archive, error) {
	return Archive{Required: kubeletFiles(root, n), Programs: []string{"kubelet", "kubeadm"},
		Optional: []string{"/etc/kubernetes", "/var/lib/kubelet/config.yaml", "/var/lib/kubelet/kubeadm-flags.env", "/var/lib/kubelet/pki"}}, nil
}

func (units) Archive(root string, n cluster.Node) (Archive, error) {
	return Archive{Required: kubeletFiles(root, n), Programs: []string{"kubelet"},
		Optional: append(UnitPaths("etcd*", "kube*"), "/etc/etcd", "/etc/etcd.env", "/etc/ssl/etcd",
			"/etc/default/etcd*", "/etc/default/kube*", "/etc/sysconfig/etcd*", "/etc/sysconfig/kube*")}, nil
}

func kubeletFiles(root string, n cluster.Node) []string {
	if n.Host == "" {
		return nil
	}
	return node.ReadKubelet(root, n.Host, n.Kubelet).Files
}
