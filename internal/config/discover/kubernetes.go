package discover

import (
	"cmp"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
)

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
	conf, pods := d.defined.Kubelet, d.defined.Pods
	d.warnings = append(d.warnings, d.defined.Warnings...)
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
		switch program, args := p.Command(); {
		case cmdline.IsEtcd(program):
			d.staticMember(p)
		case program == string(cluster.RoleAPIServer):
			m.node.APIServer.StaticPod = p.File
			m.addAPIServer(p.WithHostPaths(cmdline.Flags(args)))
		case program == string(cluster.RoleControllerManager):
			m.node.ControllerManager.StaticPod = p.File
		case program == string(cluster.RoleScheduler):
			m.node.Scheduler.StaticPod = p.File
		}
	}
	d.componentUnits(&m)
	d.kubeconfigs(&m)
	d.kube = m
}

// nodeName returns the node name from the kubelet's client certificate. Without one, it returns
// override, or else the hostname.
func (d *discovery) nodeName(override string) string {
	for _, c := range certificatesIn(d.o.Root, "/var/lib/kubelet/pki/kubelet-client-current.pem") {
		if name, ok := strings.CutPrefix(c.Subject.CommonName, "system:node:"); ok {
			return name
		}
	}
	return strings.ToLower(cmp.Or(override, d.host))
}

// staticMember adds a member for a static pod that runs etcd. A running process with the same data
// dir is merged into that member.
func (d *discovery) staticMember(p node.StaticPod) {
	set, err := p.EtcdSettings()
	if err != nil {
		d.ask("static pod %s runs etcd, but its settings cannot be read: %s", p.File, err)
		return
	}
	inside := set.DataDir("/")
	m := newMember(p.WithHostPaths(set), "/", d.o.Root)
	if on, ok := p.Main().OnHost(inside); !ok {
		d.warn("%s: %s does not mount its --data-dir %s, so etcd writes into its container and the data is lost with the container. Add the directory to volumeMounts and volumes; see `salvor explain static-pod-data-not-mounted`",
			m.name, p.File, inside)
	} else {
		m.dataDir = on
	}
	if wal := set["wal-dir"]; wal != "" {
		if _, ok := p.Main().OnHost(wal); !ok {
			d.warn("%s: %s does not mount its --wal-dir %s, so the WAL is lost with the container. Add the directory to volumeMounts and volumes", m.name, p.File, wal)
		}
	}
	m.run, m.source = cluster.Supervisor{StaticPod: p.File}, "static pod "+p.File
	same := func(dir string) bool { return filepath.Clean(p.HostPath(dir)) == filepath.Clean(m.dataDir) }
	d.members = slices.DeleteFunc(d.members, func(o *member) bool {
		if o.process.PID != 0 && same(o.dataDir) {
			m.process = o.process
			return true
		}
		return false
	})
	d.foreign = slices.DeleteFunc(d.foreign, func(o proc.Process) bool {
		if same(dataDirOf(o)) {
			m.process = o
			return true
		}
		return false
	})
	d.members = append(d.members, m)
}

// addAPIServer records an API server's URL and its etcd endpoints.
func (m *kubeHost) addAPIServer(s map[string]string) {
	host, port := cmp.Or(s["advertise-address"], s["bind-address"]), cmp.Or(s["secure-port"], "6443")
	if host == "" || host == "0.0.0.0" || host == "::" {
		host = "127.0.0.1"
	}
	m.node.API = "https://" + net.JoinHostPort(host, port)
	m.etcd = etcdflags.URLs(s["etcd-servers"])
}

// componentUnits finds the control plane components and the kubelet among the systemd units.
func (d *discovery) componentUnits(m *kubeHost) {
	for _, u := range d.defined.Units {
		switch name := u.Name; u.Program() {
		case string(cluster.RoleAPIServer):
			if m.node.APIServer == (cluster.Component{}) {
				m.node.APIServer.Systemd = name
				m.addAPIServer(cmdline.Flags(u.Command()[1:]))
			}
		case string(cluster.RoleControllerManager):
			if m.node.ControllerManager == (cluster.Component{}) {
				m.node.ControllerManager.Systemd = name
			}
		case string(cluster.RoleScheduler):
			if m.node.Scheduler == (cluster.Component{}) {
				m.node.Scheduler.Systemd = name
			}
		case node.KubeletBinary:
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
