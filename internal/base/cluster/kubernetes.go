package cluster

import (
	"cmp"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
)

// ControlPlane describes the Kubernetes cluster that uses the etcd members: its control plane
// components and all kubelets. It is empty if there is none, or Salvor should not manage it.
type ControlPlane struct {
	// LoadBalancer is the URL at which clients reach the API servers; empty
	// when there is none.
	LoadBalancer string `json:"loadBalancer,omitempty" yaml:"loadBalancer,omitempty"`
	// Nodes lists the control plane and worker nodes.
	Nodes []Node `json:"nodes,omitempty" yaml:"nodes,omitempty"`
	// GoneAPIServers are the addresses of unlisted API servers that the operator has passed to --gone.
	GoneAPIServers []string `json:"goneAPIServers,omitempty" yaml:"-"`
}

// Node is a Kubernetes node. All paths are on the node's host.
type Node struct {
	// Host is the name of the node's entry in the list of hosts.
	Host string `json:"host" yaml:"host"`
	// Name is the node's name in Kubernetes. It defaults to the host's name.
	Name string `json:"name,omitempty" yaml:"name,omitempty"`
	// Distribution is set if the kubelet is built into a distribution's server or agent.
	Distribution Distribution `json:"distribution,omitempty" yaml:"distribution,omitempty"`
	// Kubelet is the kubelet's systemd unit. It defaults to kubelet.service, and may be NoKubelet.
	Kubelet string `json:"kubelet,omitempty" yaml:"kubelet,omitempty"`
	// CRI is the path of the container runtime's socket. It defaults to /run/containerd/containerd.sock.
	CRI string `json:"cri,omitempty" yaml:"cri,omitempty"`
	// Kubeconfig is a kubeconfig that Salvor can use with any API server. Only control plane nodes
	// have one.
	Kubeconfig string `json:"kubeconfig,omitempty" yaml:"kubeconfig,omitempty"`
	// Issuer signs a short-lived credential for the API servers if there is no Kubeconfig.
	Issuer Issuer `json:"issuer,omitzero" yaml:"issuer,omitempty"`
	// API is the URL of this node's own API server, not of the load balancer. It is empty on a node
	// without an API server.
	API string `json:"api,omitempty" yaml:"api,omitempty"`
	// Context is set for a managed cluster, and for a restore into the cluster of a kubeconfig. The node
	// then stands for that cluster, and its host is the local one.
	Context *KubeContext `json:"context,omitempty" yaml:"-"`
	// The control plane components, which are unset on a worker.
	APIServer         Component `json:"apiServer,omitzero" yaml:"apiServer,omitempty"`
	ControllerManager Component `json:"controllerManager,omitzero" yaml:"controllerManager,omitempty"`
	Scheduler         Component `json:"scheduler,omitzero" yaml:"scheduler,omitempty"`
}

// Issuer is the CA with which an API server authenticates its clients.
type Issuer struct {
	// Cert and Key are the CA's files.
	Cert string `json:"cert" yaml:"cert"`
	Key  string `json:"key" yaml:"key"`
	// ServerCA verifies the API server's own certificate. It defaults to Cert.
	ServerCA string `json:"serverCA,omitempty" yaml:"serverCA,omitempty"`
}

// HasAPIAccess reports whether the node has an API server and a credential for it.
func (n Node) HasAPIAccess() bool {
	hasCredential := n.Kubeconfig != "" || n.Issuer.Key != ""
	return n.API != "" && hasCredential
}

// KubeContext is a context in the user's kubeconfig.
type KubeContext struct {
	// Files are the absolute paths of the kubeconfig files, in order of precedence.
	Files []string `json:"files"`
	// Name is the name of the context.
	Name string `json:"name"`
}

// Component specifies how a control plane component is run. At most one field is set.
type Component struct {
	// StaticPod is the path of its manifest.
	StaticPod string `json:"staticPod,omitempty" yaml:"staticPod,omitempty"`
	// Systemd is its service unit.
	Systemd string `json:"systemd,omitempty" yaml:"systemd,omitempty"`
}

// The defaults for Node.Kubelet and Node.CRI.
const (
	DefaultKubelet = "kubelet.service"
	DefaultCRI     = "/run/containerd/containerd.sock"
)

// NoKubelet is the value of Node.Kubelet for a host that runs only control plane units. Kubernetes has
// no Node object for it.
const NoKubelet = "none"

// HasKubelet reports whether the node can run pods. It is false for the zero Node.
func (n Node) HasKubelet() bool { return n.Host != "" && n.Kubelet != NoKubelet }

// WithKubelet returns those of the nodes that have a kubelet.
func WithKubelet(nodes []Node) []Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !n.HasKubelet() })
}

// NodeName returns the node's name in Kubernetes.
func (n Node) NodeName() string { return cmp.Or(n.Name, n.Host) }

// Unit returns the kubelet's systemd unit.
func (n Node) Unit() string { return cmp.Or(n.Kubelet, DefaultKubelet) }

// Socket returns the path of the container runtime's socket.
func (n Node) Socket() string {
	if n.CRI == "" {
		return DefaultCRI
	}
	return filepath.Clean(strings.TrimPrefix(n.CRI, "unix://"))
}

// Role is the binary name of a control plane component.
type Role string

// The roles, in the order in which they are re-enabled after a recovery.
const (
	RoleAPIServer         Role = "kube-apiserver"
	RoleControllerManager Role = "kube-controller-manager"
	RoleScheduler         Role = "kube-scheduler"
)

// Roles returns all roles, API server first.
func Roles() []Role { return []Role{RoleAPIServer, RoleControllerManager, RoleScheduler} }

// Component returns the component with the given role, or the zero Component if the node has none.
func (n Node) Component(r Role) Component {
	switch r {
	case RoleAPIServer:
		return n.APIServer
	case RoleControllerManager:
		return n.ControllerManager
	case RoleScheduler:
		return n.Scheduler
	}
	return Component{}
}

// Node returns the node that runs on a host.
func (c Config) Node(host string) (Node, bool) {
	for _, n := range c.Kubernetes.Nodes {
		if n.Host == host {
			return n, true
		}
	}
	return Node{}, false
}

// APIServers returns the nodes that run an API server, in configuration order. For a managed
// cluster, it returns the node that stands for the API.
func (c Config) APIServers() []Node {
	var out []Node
	for _, n := range c.Kubernetes.Nodes {
		if n.APIServer != (Component{}) || c.Managed != nil {
			out = append(out, n)
		}
	}
	return out
}

// MayHaveRemoteAPIServers reports whether a separate API server on another host can connect to a member.
func (c Config) MayHaveRemoteAPIServers() bool {
	isRemote := func(raw string) bool {
		u, err := url.Parse(raw)
		if err != nil || strings.HasPrefix(u.Scheme, "unix") {
			return false
		}
		ip, _ := netip.ParseAddr(u.Hostname())
		return !ip.IsLoopback() && u.Hostname() != "localhost"
	}
	return slices.ContainsFunc(c.Members, func(m Member) bool { return !m.Embedded() && slices.ContainsFunc(m.ClientURLs, isRemote) })
}

// IsComponent reports whether program is etcd or a Kubernetes control plane component.
func IsComponent(program string) bool {
	switch program {
	case "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler":
		return true
	}
	return false
}

// Manifests returns the paths of the static pod manifests of a host's etcd and components, by program.
func (c Config) Manifests(host string) map[string]string {
	all := map[string]string{}
	for _, m := range c.Members {
		if m.Host == host && m.Run.StaticPod != "" {
			all["etcd"] = m.Run.StaticPod
		}
	}
	n, _ := c.Node(host)
	for _, r := range Roles() {
		if path := n.Component(r).StaticPod; path != "" {
			all[string(r)] = path
		}
	}
	return all
}

// HasStaticControlPlane reports whether there are API servers, and all are static pods, as with kubeadm.
func (c Config) HasStaticControlPlane() bool {
	apis := c.APIServers()
	return len(apis) > 0 && !slices.ContainsFunc(apis, func(n Node) bool { return n.APIServer.StaticPod == "" })
}
