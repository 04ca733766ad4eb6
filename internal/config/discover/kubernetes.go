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

type kubeHost struct {
	found        bool
	node         cluster.Node
	loadBalancer string
	clusterName  string
	// etcdServers holds the API server's --etcd-servers.
	etcdServers []string
}

// findKubernetes finds the kubelet and its static pods. It reads only files, so it works whether or not
// they are running. A static pod that runs etcd becomes a member.
func (d *discovery) findKubernetes() {
	conf, pods := d.defined.Kubelet, d.defined.Pods
	d.warnings = append(d.warnings, d.defined.Warnings...)
	if !conf.Found && len(pods) == 0 {
		return
	}
	kube := kubeHost{found: true, node: cluster.Node{Host: d.host}}
	if name := d.nodeName(conf.Name); name != d.host {
		kube.node.Name = name
	}
	socket := strings.TrimPrefix(conf.Runtime, "unix://")
	if socket != "" && filepath.Clean(socket) != cluster.DefaultCRI && socket != "/var/run/containerd/containerd.sock" {
		kube.node.CRI = filepath.Clean(socket)
	}
	for _, p := range pods {
		program, args := p.Command()
		switch {
		case cmdline.IsEtcd(program):
			d.addStaticPodMember(p)
		case program == string(cluster.RoleAPIServer):
			kube.node.APIServer.StaticPod = p.File
			kube.addAPIServer(p.WithHostPaths(cmdline.Flags(args)))
		case program == string(cluster.RoleControllerManager):
			kube.node.ControllerManager.StaticPod = p.File
		case program == string(cluster.RoleScheduler):
			kube.node.Scheduler.StaticPod = p.File
		}
	}
	d.findComponentUnits(&kube)
	d.readKubeconfigs(&kube)
	d.kube = kube
}

// nodeName returns the node name from the kubelet's client certificate. Without one, it returns
// override, or else the hostname.
func (d *discovery) nodeName(override string) string {
	for _, c := range certificatesIn(d.options.Root, "/var/lib/kubelet/pki/kubelet-client-current.pem") {
		if name, ok := strings.CutPrefix(c.Subject.CommonName, "system:node:"); ok {
			return name
		}
	}
	return strings.ToLower(cmp.Or(override, d.host))
}

// addStaticPodMember adds a member for a static pod that runs etcd. A running process with the same data
// dir is merged into that member.
func (d *discovery) addStaticPodMember(p node.StaticPod) {
	set, err := p.EtcdSettings()
	if err != nil {
		d.ask("static pod %s runs etcd, but its settings cannot be read: %s", p.File, err)
		return
	}
	dirInContainer := set.DataDir("/")
	m := newMember(p.WithHostPaths(set), "/", d.options.Root)
	if on, ok := p.Main().OnHost(dirInContainer); !ok {
		d.warn("%s: %s does not mount its --data-dir %s, so etcd writes into its container and the data is lost with the container. Add the directory to volumeMounts and volumes; see `salvor explain static-pod-data-not-mounted`",
			m.name, p.File, dirInContainer)
	} else {
		m.dataDir = on
	}
	if wal := set["wal-dir"]; wal != "" {
		if _, ok := p.Main().OnHost(wal); !ok {
			d.warn("%s: %s does not mount its --wal-dir %s, so the WAL is lost with the container. Add the directory to volumeMounts and volumes", m.name, p.File, wal)
		}
	}
	m.run, m.source = cluster.Supervisor{StaticPod: p.File}, "static pod "+p.File
	isMemberDataDir := func(dir string) bool { return filepath.Clean(p.HostPath(dir)) == filepath.Clean(m.dataDir) }
	d.members = slices.DeleteFunc(d.members, func(o *member) bool {
		if o.process.PID != 0 && isMemberDataDir(o.dataDir) {
			m.process = o.process
			return true
		}
		return false
	})
	d.containerized = slices.DeleteFunc(d.containerized, func(o proc.Process) bool {
		if isMemberDataDir(dataDirOf(o)) {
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
	m.etcdServers = etcdflags.URLs(s["etcd-servers"])
}

// findComponentUnits finds the control plane components and the kubelet among the systemd units.
func (d *discovery) findComponentUnits(kube *kubeHost) {
	for _, u := range d.defined.Units {
		switch u.Program() {
		case string(cluster.RoleAPIServer):
			if kube.node.APIServer == (cluster.Component{}) {
				kube.node.APIServer.Systemd = u.Name
				kube.addAPIServer(cmdline.Flags(u.Command()[1:]))
			}
		case string(cluster.RoleControllerManager):
			if kube.node.ControllerManager == (cluster.Component{}) {
				kube.node.ControllerManager.Systemd = u.Name
			}
		case string(cluster.RoleScheduler):
			if kube.node.Scheduler == (cluster.Component{}) {
				kube.node.Scheduler.Systemd = u.Name
			}
		case node.KubeletBinary:
			if u.Name != cluster.DefaultKubelet {
				kube.node.Kubelet = u.Name
			}
		}
	}
}

// readKubeconfigs finds a kubeconfig with which Salvor can query the API server. If a kubeconfig points
// to a server other than this host's own API server, that server is taken to be the load balancer.
func (d *discovery) readKubeconfigs(kube *kubeHost) {
	for _, file := range []string{"/etc/kubernetes/admin.conf", "/etc/kubernetes/super-admin.conf", "/root/.kube/config", "/etc/kubernetes/kubelet.conf"} {
		b, err := os.ReadFile(filepath.Join(d.options.Root, file))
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
		if kube.node.Kubeconfig == "" && kube.node.API != "" && file != "/etc/kubernetes/kubelet.conf" {
			kube.node.Kubeconfig = file
		}
		if name := k.Clusters[0].Name; kube.clusterName == "" && name != "kubernetes" && name != "default-cluster" { // kubeadm's default names identify nothing
			kube.clusterName = name
		}
		server := strings.TrimSuffix(k.Clusters[0].Cluster.Server, "/")
		u, err := url.Parse(server)
		if err != nil || u.Scheme != "https" || server == kube.node.API || kube.loadBalancer != "" {
			continue
		}
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsLoopback() || u.Hostname() == "localhost" {
			continue
		}
		kube.loadBalancer = server
	}
	if kube.node.API != "" && kube.node.Kubeconfig == "" {
		d.ask("kubernetes.nodes[%s].kubeconfig: which kubeconfig on this host should Salvor use for the API server? /etc/kubernetes/admin.conf was not found", d.host)
	}
}

// managedService returns the managed Kubernetes service that this node belongs to, judging by the server
// in its kubeconfig, or "" if it is not a known one.
func (m kubeHost) managedService() string {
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
