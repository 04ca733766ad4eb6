package distro

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// Inspector describes an installation for a diagnosis. root is the directory that holds the host's
// files, or "".
type Inspector interface {
	// NextStart predicts a member's next start. stored returns the bootstrap data in its db, or nil.
	NextStart(ctx context.Context, root string, m cluster.Member, stored func() bootstrap.Entries) (cluster.NextStart, error)
	// Layout locates a node's files and logs. It uses the defaults for settings that are unreadable.
	Layout(root string, n cluster.Node) Layout
}

// Layout says where a node's files and logs are. The files need not exist.
type Layout struct {
	// ConfigDir, KubeletDir and RuntimeDir hold the credentials, the kubelet's state and the images.
	ConfigDir, KubeletDir, RuntimeDir string
	// ManifestDir and PKIDirs are the defaults for the static pods and the certificates.
	ManifestDir string
	PKIDirs     []string
	// ServerCA issues the API server's certificate, and ClientCA those of its clients. These two, and
	// the paths in Certificates and Identity, are relative to a PKI directory.
	ServerCA, ClientCA string
	Certificates       []CertificateFile
	// Identity lists the files that must be the same on all control plane nodes.
	Identity []cluster.Fingerprint
	// KubeletClient and KubeletServer are the kubelet's certificates.
	KubeletClient, KubeletServer CertificateFile
	// Kubeconfigs includes KubeletKubeconfig.
	Kubeconfigs       []string
	KubeletKubeconfig string
	// Settings are patterns for the configuration files to preserve as evidence.
	Settings []string
	// Combined is set if one process contains all of the node's components.
	Combined *Combined
}

// CertificateFile is a certificate with its key and its CA. Role is as in cluster.KubeCertificate.
type CertificateFile struct{ Role, File, Key, Authority string }

// Combined describes a process that contains the kubelet and, on a server, the control plane.
type Combined struct {
	Unit string
	// Binary is the executable that a launcher in the unit starts.
	Binary string
	// LogFile is set if it does not log to the journal. StartLine is part of its first message.
	LogFile, StartLine string
	// RuntimeLog is set if the container runtime is its child.
	RuntimeLog string
	// Bookkeeping lists the server's own files in the member's data dir.
	Bookkeeping []string
	// ScratchCopy is a copy of the data dir that the server makes and changes while it starts.
	ScratchCopy string

	// The functions read the data dir's disk, which may hang.

	// MetricsURL serves etcd's metrics and health, which the client URL does not.
	MetricsURL func() string
	// EncryptionConfig returns "" unless Secrets are encrypted.
	EncryptionConfig func() string
	// Secrets returns the tokens and keys in its settings, longest first. Never print them.
	Secrets func() []string
}

func (kubeadm) NextStart(ctx context.Context, _ string, m cluster.Member, _ func() bootstrap.Entries) (cluster.NextStart, error) {
	return startup.Next(ctx, m)
}

func (units) NextStart(ctx context.Context, _ string, m cluster.Member, _ func() bootstrap.Entries) (cluster.NextStart, error) {
	return startup.Next(ctx, m)
}

// Layout is kubeadm's, which kubespray and most installations by hand follow.
func (units) Layout(root string, n cluster.Node) Layout { return kubeadm{}.Layout(root, n) }

func (kubeadm) Layout(string, cluster.Node) Layout {
	const dir, kubelet = "/etc/kubernetes", "/var/lib/kubelet"
	const client = kubelet + "/pki/kubelet-client-current.pem"
	return Layout{
		ConfigDir: dir, KubeletDir: kubelet, RuntimeDir: "/var/lib/containerd", ManifestDir: node.DefaultManifestDir,
		PKIDirs: []string{dir + "/pki", dir + "/ssl"}, ServerCA: "ca.crt", ClientCA: "ca.crt",
		Certificates: []CertificateFile{
			keyPair("ca", "ca", ""),
			keyPair("etcd-ca", "etcd/ca", ""),
			keyPair("front-proxy-ca", "front-proxy-ca", ""),
			keyPair("apiserver", "apiserver", "ca.crt"),
			keyPair("apiserver-etcd-client", "apiserver-etcd-client", "etcd/ca.crt"),
			keyPair("apiserver-kubelet-client", "apiserver-kubelet-client", "ca.crt"),
			keyPair("front-proxy-client", "front-proxy-client", "front-proxy-ca.crt"),
			keyPair("etcd-server", "etcd/server", "etcd/ca.crt"),
			keyPair("etcd-peer", "etcd/peer", "etcd/ca.crt"),
			keyPair("etcd-healthcheck", "etcd/healthcheck-client", "etcd/ca.crt"),
		},
		Identity: []cluster.Fingerprint{
			{Name: "ca", Path: "ca.crt"}, {Name: "etcd-ca", Path: "etcd/ca.crt"}, {Name: "front-proxy-ca", Path: "front-proxy-ca.crt"},
			{Name: "service-account-public", Path: "sa.pub"}, {Name: "service-account-private", Path: "sa.key"},
		},
		KubeletClient: CertificateFile{Role: "kubelet-client", File: client, Key: client},
		KubeletServer: keyPair("kubelet-server", kubelet+"/pki/kubelet", ""),
		Kubeconfigs: []string{dir + "/admin.conf", dir + "/super-admin.conf", dir + "/controller-manager.conf", dir + "/scheduler.conf",
			dir + "/kubelet.conf", dir + "/bootstrap-kubelet.conf"},
		KubeletKubeconfig: dir + "/kubelet.conf",
		Settings: []string{"/etc/systemd/system/etcd*.service", "/etc/systemd/system/kubelet.service.d/*.conf",
			"/usr/lib/systemd/system/kubelet.service.d/*.conf", KubeadmFlags, "/etc/sysconfig/kubelet", "/etc/default/kubelet"},
	}
}

func keyPair(role, name, authority string) CertificateFile {
	return CertificateFile{role, name + ".crt", name + ".key", authority}
}
