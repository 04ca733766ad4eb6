package distro

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/k3s"
)

func (k3sServer) Archive(root string, n cluster.Node) (Archive, error) {
	a := Archive{Optional: append(UnitPaths("k3s*", "rke2*"), "/etc/rancher")}
	if n.Host == "" {
		for _, p := range []k3s.Paths{k3s.PathsIn(k3s.DefaultDataDir), k3s.PathsIn("/var/lib/rancher/rke2")} {
			a.Optional = append(a.Optional, p.Token, p.TLS, p.Cred)
		}
		return a, nil
	}
	s, err := k3s.OfNode(root, n)
	p := s.Paths()
	a.Programs = []string{cmp.Or(s.Program, "k3s")}
	a.Optional = slices.Concat(a.Optional, lastingPaths(s.Files), k3sReferencedFiles(s),
		[]string{p.Token, p.Manifests, p.Agent + "/pod-manifests", p.Agent + "/etc/containerd/*.tmpl"},
		[]string{p.Agent + "/etc/kubelet.conf.d/[^0]*", p.Agent + "/etc/kubelet.conf.d/0[^0]*"}) // k3s generates 00-k3s-defaults.conf
	if s.Role == k3s.Agent {
		return a, err
	}
	a.Required, a.Server = []string{p.TLS, p.Cred}, archivedK3sServer(s)
	if !s.Bool("disable-agent") {
		a.Required = append(a.Required, k3s.NodePasswordFile)
	}
	return a, err
}

func archivedK3sServer(s k3s.Settings) *ArchivedServer {
	p := s.Paths()
	server := &ArchivedServer{Dir: p.Server, Settings: append(slices.Clone(s.Files), s.Kubeconfig()), Flags: k3sDataFlags(s),
		Authorities:  []string{p.TLS + "/server-ca.crt", p.TLS + "/client-ca.crt", p.TLS + "/request-header-ca.crt", p.EtcdCertificates.CA, p.EtcdCertificates.PeerCA},
		Identity:     []string{p.TLS + "/server-ca.key", p.TLS + "/service.key", p.Cred + "/ipsec.psk"},
		NodeIdentity: []string{k3s.NodePasswordFile, k3s.NodeIDFile}}
	for _, t := range s.Tokens() {
		server.Tokens = append(server.Tokens, t.Value)
	}
	for _, arg := range s.Values("kube-apiserver-arg") {
		server.APIServerFlags = append(server.APIServerFlags, "--"+strings.TrimLeft(arg, "-"))
	}
	return server
}

// k3sReferencedFiles returns the files that the settings name.
func k3sReferencedFiles(s k3s.Settings) []string {
	kubelet := s.Args("kubelet-arg")
	paths := []string{kubelet["config"], kubelet["config-dir"]}
	for name := range strings.FieldsSeq(`token-file agent-token-file vpn-auth-file private-registry flannel-conf flannel-cni-conf
		resolv-conf etcd-s3-endpoint-ca image-credential-provider-config`) {
		paths = append(paths, s.Path(name))
	}
	return lastingPaths(paths)
}

// lastingPaths returns the absolute paths of files that survive a reboot.
func lastingPaths(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return !filepath.IsAbs(p) || strings.HasPrefix(p, "/run/") })
}

// k3sDataFlags returns the flags without which another server would misread the cluster's data.
func k3sDataFlags(s k3s.Settings) (flags []string) {
	services := "10.43.0.0/16"
	if strings.Contains(s.Address(), ":") {
		services = "fd00:43::/112"
	}
	for name, value := range map[string]string{
		"service-cidr":                cmp.Or(strings.Join(s.Values("service-cidr"), ","), services),
		"cluster-cidr":                strings.Join(s.Values("cluster-cidr"), ","),
		"cluster-domain":              s.Value("cluster-domain"),
		"secrets-encryption":          s.Value("secrets-encryption"),
		"secrets-encryption-provider": s.Value("secrets-encryption-provider"),
	} {
		if value != "" {
			flags = append(flags, "--"+name+"="+value)
		}
	}
	slices.Sort(flags)
	return flags
}

// DrillCommands runs a server without its agent. It takes its CAs and keys from the bootstrap data, as
// in a recovery. Whatever its data dir, it writes to /etc/rancher.
func (k3sServer) DrillCommands(d Drill) []DrillCommand {
	p := k3s.PathsIn(d.Dir + "/data")
	addresses := unroutableAddresses(cmdline.Flags(d.ServerFlags)["service-cidr"])
	args := append([]string{"server", "--data-dir=" + p.Data, "--datastore-endpoint=" + d.Etcd,
		"--node-name=salvor-drill", "--node-ip=" + strings.Join(addresses, ","), "--flannel-backend=none", "--egress-selector-mode=disabled",
		"--disable-agent", "--disable-controller-manager", "--disable-cloud-controller", "--disable-helm-controller",
		"--disable=coredns,servicelb,traefik,local-storage,metrics-server,runtimes", "--kube-scheduler-arg=leader-elect=false"}, d.ServerFlags...)
	for _, flag := range d.APIServerFlags {
		args = append(args, "--kube-apiserver-arg="+strings.TrimPrefix(flag, "--"))
	}
	return []DrillCommand{{Role: cluster.RoleAPIServer, Program: "k3s", Args: args, Kubeconfig: p.AdminKubeconfig, Confine: true,
		Env: []string{"K3S_TOKEN=" + d.ServerToken, "HOME=" + d.Dir}}}
}
