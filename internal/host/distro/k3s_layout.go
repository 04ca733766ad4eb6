package distro

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

func (k3sServer) Layout(root string, n cluster.Node) Layout {
	s, _ := k3s.OfNode(root, n) // NextStart reports the error
	p := s.Paths()
	l := Layout{
		ConfigDir: p.Agent, KubeletDir: cmp.Or(s.Args("kubelet-arg")["root-dir"], "/var/lib/kubelet"), RuntimeDir: "/var/lib/containerd",
		ManifestDir: p.Agent + "/pod-manifests", PKIDirs: []string{p.Agent}, ServerCA: "server-ca.crt", ClientCA: "client-ca.crt",
		Certificates: []CertificateFile{
			keyPair("ca", "server-ca", ""),
			keyPair("client-ca", "client-ca", ""),
			keyPair("etcd-ca", "etcd/server-ca", ""),
			keyPair("front-proxy-ca", "request-header-ca", ""),
			keyPair("apiserver", "serving-kube-apiserver", "server-ca.crt"),
			keyPair("apiserver-etcd-client", "etcd/client", "etcd/server-ca.crt"),
			keyPair("apiserver-kubelet-client", "client-kube-apiserver", "client-ca.crt"),
			keyPair("front-proxy-client", "client-auth-proxy", "request-header-ca.crt"),
			keyPair("kubeconfig", "client-controller", "client-ca.crt"),
			keyPair("kubeconfig", "client-scheduler", "client-ca.crt"),
		},
		Identity: []cluster.Fingerprint{
			{Name: "ca", Path: "server-ca.crt"}, {Name: "etcd-ca", Path: "etcd/server-ca.crt"}, {Name: "front-proxy-ca", Path: "request-header-ca.crt"},
			{Name: "service-account-public", Path: "service.key"},
		},
		KubeletClient: keyPair("kubelet-client", p.Agent+"/client-kubelet", ""),
		KubeletServer: keyPair("kubelet-server", p.Agent+"/serving-kubelet", ""),
		Kubeconfigs:   []string{p.KubeletKubeconfig}, KubeletKubeconfig: p.KubeletKubeconfig,
		Settings: slices.Concat(s.Files, p.AddressCaches, []string{p.EtcdName, p.EtcdConfig}),
		Combined: &Combined{Unit: n.Unit(), Binary: p.Data + "/data/current/bin/k3s", LogFile: s.Path("log"), StartLine: `msg="Starting k3s `,
			Bookkeeping: []string{p.EtcdName, p.EtcdConfig, p.Tombstone}, ScratchCopy: p.Etcd + "-tmp",
			MetricsURL:       func() string { return k3sMetricsURL(root, p) },
			EncryptionConfig: func() string { return cmp.Or(Glob(root, "/", p.EncryptionConfig)...) },
			Secrets:          sync.OnceValue(func() []string { return k3sSecretValues(s) })},
	}
	if s.CRI() == k3s.DefaultCRI {
		l.RuntimeDir, l.Combined.RuntimeLog = p.Agent+"/containerd", p.Agent+"/containerd/containerd.log"
	}
	if s.Role == k3s.Agent {
		return l
	}
	l.PKIDirs, l.Kubeconfigs = []string{p.TLS}, append(l.Kubeconfigs, s.Kubeconfig())
	return l
}

func k3sMetricsURL(root string, p k3s.Paths) string {
	last, _ := etcdflags.Read([]string{"--config-file=" + filepath.Join(root, p.EtcdConfig)}, nil, "/", os.ReadFile) // it is lost with the data dir
	first, _, _ := strings.Cut(cmp.Or(last["listen-metrics-urls"], "http://127.0.0.1:2381"), ",")
	return first
}

// k3sSecretValues returns the secrets in the settings, including those that another setting overrides.
// It leaves the S3 access key to package redact, because that is often a word such as "k3s".
func k3sSecretValues(s k3s.Settings) (values []string) {
	for _, t := range s.Tokens() {
		values = append(values, bootstrap.Password(t.Value))
	}
	for _, name := range []string{"token", "agent-token", "etcd-s3-secret-key", "etcd-s3-session-token", "vpn-auth"} {
		values = append(values, s.Values(name)...)
	}
	slices.SortFunc(values, func(a, b string) int { return len(b) - len(a) }) // one may contain another
	return slices.DeleteFunc(values, func(v string) bool { return v == "" })
}
