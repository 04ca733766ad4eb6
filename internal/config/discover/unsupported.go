package discover

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/distro"
)

// checkSupported returns an error for a layout that this version does not support. If the host also
// has supported members, the unsupported one only causes a warning.
func (d *discovery) checkSupported() error {
	supported := i18n.Textf("this version of Salvor supports k3s, and etcd members that run as static pods (kubeadm), systemd units (kubespray), Docker containers on the host's network or ordinary processes; nothing was written")
	var unsupported []i18n.Text
	for _, l := range unsupportedLayouts() {
		if !isDir(filepath.Join(d.options.Root, l.dir)) {
			continue
		}
		unsupported = append(unsupported, i18n.Textf("%s (%s)", l.name, l.dir))
		own := i18n.Textf("Salvor does not repair %s; nothing was written.\n%s", l.name, l.wayOut)
		if len(unsupported) == 1 {
			supported = own
		}
		if l.ownsMembers {
			return i18n.Errorf("this host has %s: %s", unsupported[len(unsupported)-1], own)
		}
		for _, dir := range d.options.DataDirs {
			if strings.HasPrefix(dir+"/", l.dir+"/") {
				return i18n.Errorf("%s belongs to %s: %s", dir, unsupported[len(unsupported)-1], own)
			}
		}
	}
	for _, p := range d.containerized {
		if slices.ContainsFunc(d.members, func(m *member) bool { return m.dataDir == dataDirOf(p) }) {
			continue // a systemd unit starts the container, and was found already
		}
		pod := p.Group().Pod
		if pod && len(unsupported) == 0 { // otherwise the pod probably belongs to a layout that is listed already
			unsupported = append(unsupported, i18n.Textf("etcd in a Kubernetes pod (process %d)", p.PID))
		} else if !pod {
			unsupported = append(unsupported, i18n.Textf("etcd in a container (process %d)", p.PID))
		}
	}
	if name := d.managedService(); name != "" {
		return i18n.Errorf("this host is a node of %s (%s), whose control plane is managed by the provider; nothing was written: use --kubeconfig FILE instead", name, d.kube.LoadBalancer)
	}
	if len(d.members) == 0 && d.options.Survey && d.isNode() && len(unsupported) == 0 {
		return nil // a node without etcd is expected among several hosts
	}
	if len(d.members) == 0 && len(unsupported) > 0 {
		return i18n.Errorf("this host has %s: %s", i18n.Join(unsupported, ", "), supported)
	}
	for _, s := range unsupported {
		d.warn("this host also has %s, which is ignored: this version supports static pods, systemd units and processes", s)
	}
	if len(d.members) == 0 {
		return i18n.Errorf("%w: no etcd process or systemd unit; specify the data dirs with --data-dir, and run as root to see the processes of all users", ErrNoMembers)
	}
	return nil
}

// unsupportedInstallation returns the reason why a distribution refuses this host, or the zero Text. If
// the host has members or a kubelet apart from that installation, it only warns.
func (d *discovery) unsupportedInstallation() i18n.Text {
	for _, distribution := range distro.All() {
		switch in := d.installed[distribution]; {
		case in.Unsupported.IsZero():
		case len(d.members) == 0 && d.kube.Node == in.Node:
			return in.Unsupported
		default:
			d.warn("this host also has %s, which is ignored: if it uses this etcd, stop it yourself before a recovery", in.Layout)
		}
	}
	return i18n.Text{}
}

// checkSurveyed fails if a host has an unsupported server, which a rebuild would leave running, or if
// none of the servers that were found has ever had etcd.
func checkSurveyed(list []Surveyed) error {
	hasEtcd := slices.ContainsFunc(list, func(s Surveyed) bool { return len(s.Found.Members) > 0 && s.Found.WithoutEtcd.IsZero() })
	for _, s := range list {
		why := s.Found.Unsupported
		if why.IsZero() && !hasEtcd {
			why = s.Found.WithoutEtcd
		}
		if !why.IsZero() {
			return UnsupportedError{Host: s.Found.Config.Hosts[0].Name, Why: why}
		}
	}
	return nil
}

// UnsupportedError reports an installation that was recognized, but that Salvor cannot repair.
type UnsupportedError struct {
	Host string
	// Why includes what to do instead.
	Why i18n.Text
}

// Text returns the message.
func (e UnsupportedError) Text() i18n.Text { return i18n.Textf("%s: %s", e.Host, e.Why) }

func (e UnsupportedError) Error() string { return e.Text().String() }

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// managedService returns the managed Kubernetes service that this node belongs to, judging by the server
// in its kubeconfig, or "" if it is not a known one.
func (d *discovery) managedService() string {
	u, err := url.Parse(d.kube.LoadBalancer)
	if err != nil || d.kube.Node.API != "" {
		return ""
	}
	for end, name := range map[string]string{
		".eks.amazonaws.com": "Amazon EKS", ".azmk8s.io": "Azure AKS", ".gke.goog": "Google GKE", ".k8s.ondigitalocean.com": "DigitalOcean Kubernetes",
		".oraclecloud.com": "Oracle OKE", ".linodelke.net": "Linode LKE", ".k8s.scw.cloud": "Scaleway Kapsule", ".aliyuncs.com": "Alibaba ACK",
	} {
		if strings.HasSuffix(u.Hostname(), end) {
			return name
		}
	}
	return ""
}
