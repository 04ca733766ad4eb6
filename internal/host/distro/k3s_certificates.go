package distro

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Certificates follows pkg/util/services and pkg/cluster/https.go in k3s.
func (k3sServer) Certificates(root string, n cluster.Node) (Certificates, error) {
	s, err := k3s.OfNode(root, n)
	p := s.Paths()
	if _, denied := os.ReadDir(filepath.Join(root, p.Agent)); errors.Is(denied, fs.ErrPermission) {
		err = denied // Glob would just find nothing
	}
	kubelet := net.JoinHostPort("127.0.0.1", cmp.Or(s.Args("kubelet-arg")["port"], "10250"))
	c := Certificates{
		Issuer:    string(cluster.K3s),
		CAs:       Glob(root, p.Agent, "*-ca.crt"),
		Requested: Glob(root, p.Agent, "client-kubelet.crt", "serving-kubelet.crt", "client-kube-proxy.crt", "client-k3s-controller.crt"),
		Ports:     []Port{{node.KubeletBinary, "https://" + kubelet, p.Agent + "/serving-kubelet.crt"}},
	}
	if flags := s.Args("kubelet-arg"); flags["tls-cert-file"] != "" || flags["rotate-server-certificates"] == "true" {
		c.Ports[0].File = "" // the kubelet does not serve the one from k3s
	}
	if s.Role == k3s.Agent {
		return c, err
	}
	c.CAs = Glob(root, p.TLS, "*-ca.crt", "etcd/*-ca.crt")
	c.Kept = slices.DeleteFunc(Glob(root, p.TLS, "client-*.crt", "serving-*.crt", "etcd/*client.crt", "kube-*/kube-*.crt"),
		func(path string) bool { return strings.HasPrefix(filepath.Base(path), "client-ca.") })
	c.Kubeconfigs = Glob(root, "/", s.Kubeconfig())
	c.Shared = SharedCertificate{Secret: "k3s-serving", Cache: p.DynamicCert,
		Fingerprint: "listener.cattle.io/fingerprint", Static: "listener.cattle.io/static",
		CA: p.TLS + "/server-ca.crt", CAKey: p.TLS + "/server-ca.key", Kubeconfig: p.AdminKubeconfig}
	address := cmp.Or(s.Address(), "127.0.0.1")
	c.Ports = append(c.Ports, Port{string(cluster.RoleAPIServer), s.API(address), p.DynamicCert},
		Port{"etcd", k3s.ClientURL(address), p.EtcdCertificates.Server}, Port{"etcd", k3s.PeerURL(address), p.EtcdCertificates.Peer})
	return c, err
}

func (k3sServer) Addresses(root string, n cluster.Node) (Addresses, error) {
	s, err := k3s.OfNode(root, n)
	if errors.Is(err, fs.ErrNotExist) && s.Role == "" {
		return Addresses{}, nil // a new machine has no unit yet
	}
	list := func(flag string) []string {
		return strings.Fields(strings.ReplaceAll(strings.Join(s.Values(flag), ","), ",", " "))
	}
	p := s.Paths()
	a := Addresses{
		Files:       slices.Concat(s.Files, Glob(root, "/", p.AddressCaches...)),
		Unmanaged:   Glob(root, "/", p.Manifests+"/*.y*ml", p.Agent+"/pod-manifests/*", "/etc/rancher/k3s/registries.yaml"),
		NodeIPs:     list("node-ip"),
		Certificate: p.Agent + "/serving-kubelet.crt",
		Names:       slices.Concat([]string{s.Address()}, list("node-ip"), list("node-external-ip")),
	}
	if s.Role == k3s.Server {
		a.Certificate, a.Names = p.TLS+"/serving-kube-apiserver.crt", slices.Concat(a.Names, list("tls-san"), list("advertise-address"))
	}
	if err == nil && wouldChangeName(root, s, n.NodeName()) {
		a.NameFile, a.NameLine = nodeNameSetting(root, s, n.NodeName())
	}
	if a.NameFile != "" {
		a.Kubelet = []string{a.NameFile}
	}
	return a, err
}

// wouldChangeName reports whether a node takes its name from a hostname that has changed. It is false
// once the node has registered under another name, so a wrong name in salvor.yaml renames nothing.
func wouldChangeName(root string, s k3s.Settings, name string) bool {
	if s.NodeName() == name || len(s.All("node-name")) > 0 || s.Bool("with-node-id") || s.Bool("disable-agent") {
		return false
	}
	found, err := pki.Read(filepath.Join(root, s.Paths().Agent, "client-kubelet.crt"), "client")
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return slices.Contains(strings.Split(found[0].Subject, ","), "CN=system:node:"+name)
}

// nodeNameSetting returns an existing file, and the line that sets the node's name in it.
func nodeNameSetting(root string, s k3s.Settings, name string) (file, line string) {
	if i := slices.IndexFunc(s.Files, func(f string) bool { return filepath.Base(f) == s.Unit+".env" }); i >= 0 {
		return s.Files[i], "K3S_NODE_NAME=" + name
	}
	text, err := os.ReadFile(filepath.Join(root, s.ConfigFile))
	if err != nil || strings.HasSuffix(strings.TrimSpace(string(text)), "}") { // nothing can be appended to JSON
		return "", ""
	}
	return s.ConfigFile, "node-name: " + strconv.Quote(name)
}
