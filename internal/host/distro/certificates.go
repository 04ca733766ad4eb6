package distro

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Certifier describes a node's certificates, and the addresses for which they are issued. root is
// the directory that holds the host's files, or "". The returned paths do not include it.
type Certifier interface {
	// Certificates locates the certificates. After an error, it returns those that it has found.
	Certificates(root string, n cluster.Node) (Certificates, error)
	// Addresses locates the settings that contain addresses.
	Addresses(root string, n cluster.Node) (Addresses, error)
}

// Certificates says where a host's certificates are, and who renews them.
type Certificates struct {
	// Programs are the programs whose flags name certificates. Salvor signs their replacements.
	Programs []node.Program
	// Kubeconfigs are the existing kubeconfigs that the installer wrote.
	Kubeconfigs []string

	// Issuer names the program that renews Kubeconfigs and the files below when it starts, if there is one.
	Issuer string
	// CAs are its CA files, which it does not renew.
	CAs []string
	// Kept are the certificates that it renews only if they are missing or close to their expiry.
	Kept []string
	// Requested are the certificates that it replaces at every start. It may need the old ones to do so.
	Requested []string
	// Ports are its TLS ports.
	Ports []Port
	// Shared is set on a host that serves the API.
	Shared SharedCertificate
}

// Port is a URL that a component serves, with the file of the certificate that it should present.
type Port struct{ Program, URL, File string }

// SharedCertificate is a serving certificate that all servers load from one Secret.
type SharedCertificate struct {
	// Secret is the Secret's name in kube-system. Cache is a file with a copy of it, as JSON.
	Secret, Cache string
	// Fingerprint is the annotation that has the certificate's SHA-1.
	Fingerprint string
	// Static is the annotation that, if it is "true", stops the servers from changing the certificate.
	Static string
	// CA and CAKey are the files of the CA that clients trust.
	CA, CAKey string
	// Kubeconfig reaches the API server on a port that has another certificate.
	Kubeconfig string
}

// Addresses says where a node's settings contain addresses.
type Addresses struct {
	// Kubelet are the existing files with the kubelet's flags, and Files the other existing files.
	Kubelet, Files []string
	// Units are the unit files of the components that have their own.
	Units map[cluster.Role][]string
	// Unmanaged are files that the operator has to update.
	Unmanaged []string
	// NodeIPs are the node's configured addresses, unless they are kubelet flags.
	NodeIPs []string
	// Certificate is a file that the node reissues when it starts, if the file lacks one of Names.
	Certificate string
	Names       []string
	// NameLine is set if the node would register under a new hostname. Appended to NameFile, it keeps the old name.
	NameLine, NameFile string
}

// KubeadmFlags is the file in which kubeadm keeps the kubelet's flags.
const KubeadmFlags = "/var/lib/kubelet/kubeadm-flags.env"

// Certificates is the same as for units, because a host can have both units and static pods.
func (kubeadm) Certificates(root string, n cluster.Node) (Certificates, error) {
	return units{}.Certificates(root, n)
}

func (units) Certificates(root string, _ cluster.Node) (Certificates, error) {
	programs, err := node.Programs(root)
	return Certificates{Programs: programs,
		Kubeconfigs: Glob(root, "/etc/kubernetes", "admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf")}, err
}

func (kubeadm) Addresses(root string, n cluster.Node) (Addresses, error) {
	return units{}.Addresses(root, n)
}

func (units) Addresses(root string, n cluster.Node) (a Addresses, _ error) {
	unitFiles := func(unit string) []string {
		patterns := []string{node.UnitName(unit), node.UnitName(unit) + ".d/*.conf"}
		return append(Glob(root, "/etc/systemd/system", patterns...), Glob(root, "/usr/lib/systemd/system", patterns...)...)
	}
	a.Kubelet = append(unitFiles(n.Unit()), Glob(root, "/", KubeadmFlags, "/var/lib/kubelet/config.yaml", "/etc/default/kubelet",
		"/etc/sysconfig/kubelet", "/etc/kubernetes/kubelet.env", "/etc/kubernetes/kubelet-config.yaml")...)
	a.Units = map[cluster.Role][]string{}
	for _, r := range cluster.Roles() {
		if unit := n.Component(r).Systemd; unit != "" {
			a.Units[r] = unitFiles(unit)
		}
	}
	a.Files = Glob(root, "/etc/kubernetes", "manifests/*", "*.conf", "kubeadm-*.yaml")
	return a, nil
}

// Glob returns the files that match patterns relative to dir, except hidden ones. The paths do not include root.
func Glob(root, dir string, patterns ...string) (out []string) {
	for _, p := range patterns {
		matches, _ := filepath.Glob(filepath.Join(root, dir, p)) // the patterns are well-formed
		for _, m := range matches {
			out = append(out, filepath.Join("/", strings.TrimPrefix(m, filepath.Clean(root))))
		}
	}
	return slices.DeleteFunc(out, func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") })
}
