package k3s

import (
	"cmp"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The paths that do not depend on the data dir.
const (
	DefaultDataDir    = "/var/lib/rancher/k3s"
	DefaultConfigFile = "/etc/rancher/k3s/config.yaml"
	DefaultKubeconfig = "/etc/rancher/k3s/k3s.yaml"
	DefaultCRI        = "/run/k3s/containerd/containerd.sock"
	// NodePasswordFile authenticates a node's name, and NodeIDFile is its suffix for --with-node-id.
	NodePasswordFile = "/etc/rancher/node/password"
	NodeIDFile       = "/etc/rancher/node/id"
)

// Paths locates the files below k3s's data dir.
type Paths struct {
	// Data is the value of --data-dir, and Server and Agent are its two subdirectories.
	Data, Server, Agent string
	// DB contains Etcd (the member's data dir), SQLite and ResetFlag.
	DB, Etcd, SQLite, ResetFlag string
	// These are in Etcd: the member's name, etcd's generated configuration, and the mark of a removed member.
	EtcdName, EtcdConfig, Tombstone string
	// TLS and Cred hold the certificates and the other credentials. k3s applies Manifests at each start.
	TLS, Cred, Manifests string
	// Token is the saved server token. Passwd also contains its password.
	Token, Passwd string
	// EncryptionConfig exists if Secrets are encrypted. DynamicCert caches the supervisor's certificate.
	EncryptionConfig, DynamicCert string
	// The kubeconfigs refer to certificate files, and to a server on the loopback address.
	AdminKubeconfig, KubeletKubeconfig string
	// AddressCaches are the files in which a node remembers the servers' addresses.
	AddressCaches []string
	// EtcdCertificates are the member's certificates, and EtcdClient is a client's credentials.
	EtcdCertificates cluster.MemberCertificates
	EtcdClient       cluster.TLS
}

// PathsIn returns the paths below a data dir (pkg/daemons/control/deps and pkg/etcd in k3s).
func PathsIn(data string) Paths {
	server, agent := filepath.Join(data, "server"), filepath.Join(data, "agent")
	db, cred, tls := server+"/db", server+"/cred", server+"/tls"
	return Paths{
		Data: data, Server: server, Agent: agent,
		DB: db, Etcd: db + "/etcd", SQLite: db + "/state.db", ResetFlag: db + "/reset-flag",
		EtcdName: db + "/etcd/name", EtcdConfig: db + "/etcd/config", Tombstone: db + "/etcd/tombstone",
		TLS: tls, Cred: cred, Manifests: server + "/manifests",
		Token: server + "/token", Passwd: cred + "/passwd",
		EncryptionConfig: cred + "/encryption-config.json", DynamicCert: tls + "/dynamic-cert.json",
		AdminKubeconfig: cred + "/admin.kubeconfig", KubeletKubeconfig: agent + "/kubelet.kubeconfig",
		AddressCaches: []string{agent + "/etc/k3s-agent-load-balancer.json", agent + "/etc/k3s-api-server-agent-load-balancer.json"},
		EtcdCertificates: cluster.MemberCertificates{
			Server: tls + "/etcd/server-client.crt", CA: tls + "/etcd/server-ca.crt",
			Peer: tls + "/etcd/peer-server-client.crt", PeerCA: tls + "/etcd/peer-ca.crt",
		},
		EtcdClient: cluster.TLS{CA: tls + "/etcd/server-ca.crt", Cert: tls + "/etcd/client.crt", Key: tls + "/etcd/client.key"},
	}
}

// PathsOf returns the paths of an embedded member's server. It reads no file.
func PathsOf(m cluster.Member) Paths { return PathsIn(filepath.Join(m.DataDir, "../../..")) }

// Paths returns the paths below the unit's data dir.
func (s Settings) Paths() Paths { return PathsIn(cmp.Or(s.Path("data-dir"), DefaultDataDir)) }

// SnapshotDir returns the directory to which the server writes its snapshots.
func (s Settings) SnapshotDir() string {
	s.dir = s.Paths().Server // the server changes to this directory
	return cmp.Or(s.Path("etcd-snapshot-dir"), s.Paths().DB+"/snapshots")
}

// Kubeconfig returns the admin kubeconfig that the server writes at each start.
func (s Settings) Kubeconfig() string { return cmp.Or(s.Path("write-kubeconfig"), DefaultKubeconfig) }
