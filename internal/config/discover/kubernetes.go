package discover

import (
	"crypto/x509"
	"encoding/pem"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// defaultManifests is where kubeadm and kubespray put static pods.
const defaultManifests = "/etc/kubernetes/manifests"

// kubeHost holds the Kubernetes settings that were found on this host.
type kubeHost struct {
	found        bool
	node         cluster.Node
	loadBalancer string
	cluster      string
	// etcd holds the API server's --etcd-servers.
	etcd []string
}

// kubernetes finds the kubelet and its static pods. It reads only files, so it works whether or not
// they are running. A static pod that runs etcd becomes a member.
func (d *discovery) kubernetes() {
	conf := node.ReadKubelet(d.o.Root, d.host, d.kubeletUnit())
	dir := conf.StaticPodPath
	if dir == "" {
		dir = defaultManifests
	}
	pods := d.pods(dir)
	if !conf.Found && len(pods) == 0 {
		return
	}
	m := kubeHost{found: true, node: cluster.Node{Host: d.host}}
	if name := d.nodeName(conf.Name); name != d.host {
		m.node.Name = name
	}
	if s := strings.TrimPrefix(conf.Runtime, "unix://"); s != "" && filepath.Clean(s) != cluster.DefaultCRI && s != "/var/run/containerd/containerd.sock" {
		m.node.CRI = filepath.Clean(s)
	}
	for _, p := range pods {
		switch program := p.program(); {
		case cmdline.IsEtcd(program):
			d.staticMember(p)
		case program == string(cluster.RoleAPIServer):
			m.node.APIServer.StaticPod = p.file
			d.apiServer(&m, p.onHost(fromFlags(p.command[1:])))
		case program == string(cluster.RoleControllerManager):
			m.node.ControllerManager.StaticPod = p.file
		case program == string(cluster.RoleScheduler):
			m.node.Scheduler.StaticPod = p.file
		}
	}
	d.componentUnits(&m)
	d.kubeconfigs(&m)
	d.kube = m
}

// kubeletUnit returns the unit that runs the kubelet, or "" for the default one.
func (d *discovery) kubeletUnit() string {
	services, err := units(d.o.Root, d.host)
	if err != nil {
		return "" // already reported by collect
	}
	if _, usual := services[cluster.DefaultKubelet]; usual {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(services)) {
		if u := services[name]; len(u.command) > 0 && filepath.Base(u.command[0]) == "kubelet" {
			return name
		}
	}
	return ""
}

// nodeName returns the node name from the kubelet's client certificate. Without one, it returns
// override, or else the hostname.
func (d *discovery) nodeName(override string) string {
	for _, file := range []string{"/var/lib/kubelet/pki/kubelet-client-current.pem"} {
		b, err := os.ReadFile(filepath.Join(d.o.Root, file))
		if err != nil {
			continue
		}
		for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
			if c, err := x509.ParseCertificate(block.Bytes); block.Type == "CERTIFICATE" && err == nil {
				if name, ok := strings.CutPrefix(c.Subject.CommonName, "system:node:"); ok {
					return name
				}
			}
		}
	}
	if override != "" {
		return strings.ToLower(override)
	}
	return strings.ToLower(d.host)
}

// pods reads the manifests in dir, and those that an unfinished case has moved to dir.salvor. Each
// pod has the path at which its manifest belongs.
func (d *discovery) pods(dir string) []pod {
	var out []pod
	for _, at := range []string{dir, dir + ".salvor"} {
		entries, err := os.ReadDir(filepath.Join(d.o.Root, at))
		if err != nil {
			continue
		}
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), ".") || e.IsDir() || at != dir && strings.Contains(e.Name(), ".older-") {
				continue
			}
			p, err := readPod(filepath.Join(d.o.Root, at, e.Name()))
			if err != nil {
				d.warn("manifest %s: %s", filepath.Join(at, e.Name()), err)
				continue
			}
			p.file = filepath.Join(dir, e.Name())
			if i := slices.IndexFunc(out, func(o pod) bool { return o.name == p.name }); i >= 0 {
				d.warn("%s and %s both define the pod %s; a kubelet reads every file in that directory, so either one may take effect", out[i].file, filepath.Join(at, e.Name()), p.name)
				if manifestName(out[i].file) || !manifestName(p.file) {
					continue
				}
				out = slices.Delete(out, i, i+1)
			}
			out = append(out, p)
		}
	}
	return out
}

func manifestName(path string) bool { return utf8.ValidString(path) && staticpod.IsManifestName(path) }

// staticMember adds a member for a static pod that runs etcd. A running process with the same data
// dir is merged into that member.
func (d *discovery) staticMember(p pod) {
	set, err := p.settings(d.o.Root)
	if err != nil {
		d.ask("static pod %s runs etcd, but its settings cannot be read: %s", p.file, err)
		return
	}
	inside := set.dataDir("/")
	m := d.newMember(p.onHost(set), "/", d.o.Root)
	if on, ok := p.main.OnHost(inside); !ok {
		d.warn("%s: %s does not mount its --data-dir %s, so etcd writes into its container and the data is lost with the container. Add the directory to volumeMounts and volumes; see `salvor explain static-pod-data-not-mounted`",
			m.name, p.file, inside)
	} else {
		m.dataDir = on
	}
	if wal := set["wal-dir"]; wal != "" {
		if _, ok := p.main.OnHost(wal); !ok {
			d.warn("%s: %s does not mount its --wal-dir %s, so the WAL is lost with the container. Add the directory to volumeMounts and volumes", m.name, p.file, wal)
		}
	}
	m.run, m.source = cluster.Supervisor{StaticPod: p.file}, "static pod "+p.file
	same := func(dir string) bool { return filepath.Clean(p.hostPath(dir)) == filepath.Clean(m.dataDir) }
	d.members = slices.DeleteFunc(d.members, func(o *member) bool {
		if o.pid != 0 && same(o.dataDir) {
			m.pid = o.pid
			return true
		}
		return false
	})
	d.foreign = slices.DeleteFunc(d.foreign, func(o process) bool {
		if same(fromFlags(o.command[1:]).dataDir(o.dir)) {
			m.pid = o.pid
			return true
		}
		return false
	})
	d.members = append(d.members, m)
}

// apiServer records an API server's URL and its etcd endpoints.
func (d *discovery) apiServer(m *kubeHost, s settings) {
	host, port := s["advertise-address"], s["secure-port"]
	if host == "" {
		host = s["bind-address"]
	}
	if host == "" || host == "0.0.0.0" || host == "::" {
		host = "127.0.0.1"
	}
	if port == "" {
		port = "6443"
	}
	m.node.API = "https://" + net.JoinHostPort(host, port)
	m.etcd = urlList(s["etcd-servers"])
}

// componentUnits finds the control plane components and the kubelet among the systemd units.
func (d *discovery) componentUnits(m *kubeHost) {
	services, err := units(d.o.Root, d.host)
	if err != nil {
		return // already reported by collect
	}
	for name, u := range services {
		if len(u.command) == 0 {
			continue
		}
		switch base := filepath.Base(u.command[0]); base {
		case string(cluster.RoleAPIServer):
			if m.node.APIServer == (cluster.Component{}) {
				m.node.APIServer.Systemd = name
				d.apiServer(m, fromFlags(u.command[1:]))
			}
		case string(cluster.RoleControllerManager):
			if m.node.ControllerManager == (cluster.Component{}) {
				m.node.ControllerManager.Systemd = name
			}
		case string(cluster.RoleScheduler):
			if m.node.Scheduler == (cluster.Component{}) {
				m.node.Scheduler.Systemd = name
			}
		case "kubelet":
			if name != cluster.DefaultKubelet {
				m.node.Kubelet = name
			}
		}
	}
}

// kubeconfigs finds a kubeconfig with which Salvor can query the API server. If a kubeconfig points
// to a server other than this host's own API server, that server is taken to be the load balancer.
func (d *discovery) kubeconfigs(m *kubeHost) {
	for _, file := range []string{"/etc/kubernetes/admin.conf", "/etc/kubernetes/super-admin.conf", "/root/.kube/config", "/etc/kubernetes/kubelet.conf"} {
		b, err := os.ReadFile(filepath.Join(d.o.Root, file))
		if err != nil {
			continue
		}
		var k struct {
			Clusters []struct {
				Name    string `yaml:"name"`
				Cluster struct {
					Server string `yaml:"server"`
				} `yaml:"cluster"`
			} `yaml:"clusters"`
		}
		if yaml.Unmarshal(b, &k) != nil || len(k.Clusters) == 0 {
			continue
		}
		if m.node.Kubeconfig == "" && m.node.API != "" && file != "/etc/kubernetes/kubelet.conf" {
			m.node.Kubeconfig = file
		}
		if name := k.Clusters[0].Name; m.cluster == "" && name != "kubernetes" && name != "default-cluster" {
			m.cluster = name
		}
		server := strings.TrimSuffix(k.Clusters[0].Cluster.Server, "/")
		u, err := url.Parse(server)
		if err != nil || u.Scheme != "https" || server == m.node.API || m.loadBalancer != "" {
			continue
		}
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsLoopback() || u.Hostname() == "localhost" {
			continue
		}
		m.loadBalancer = server
	}
	if m.node.API != "" && m.node.Kubeconfig == "" {
		d.ask("kubernetes.nodes[%s].kubeconfig: which kubeconfig on this host should Salvor use for the API server? /etc/kubernetes/admin.conf was not found", d.host)
	}
}

// managed returns the managed Kubernetes service that this node belongs to, judging by the server
// in its kubeconfig, or "" if it is not a known one.
func (m kubeHost) managed() string {
	u, err := url.Parse(m.loadBalancer)
	if err != nil || m.node.API != "" {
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
