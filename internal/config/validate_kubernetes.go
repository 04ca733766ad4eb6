package config

import (
	"net/url"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// kubernetes checks the kubernetes section.
func (j *validator) kubernetes() {
	k := j.cfg.Kubernetes
	if k.LoadBalancer != "" {
		j.origin([]any{"kubernetes", "loadBalancer"}, k.LoadBalancer)
		if len(k.Nodes) == 0 {
			j.add([]any{"kubernetes", "nodes"}, "is required: the hosts behind the load balancer")
		}
	}
	hosts, names, apis, files := map[string]int{}, map[string]int{}, map[string]string{}, map[string]i18n.Text{}
	for i, n := range k.Nodes {
		path := []any{"kubernetes", "nodes", i}
		j.hostExists(path, n.Host)
		if first, twice := hosts[n.Host]; twice && n.Host != "" {
			j.add(at(path, "host"), "host %s is already used by nodes[%d]: a host can be only one node", n.Host, first)
		}
		hosts[n.Host] = i
		if n.NodeName() != "" {
			j.name(at(path, "name"), "node", n.NodeName(), names, i)
		}
		if n.Kubelet != "" {
			j.unit(at(path, "kubelet"), n.Kubelet)
		}
		if n.CRI != "" {
			j.absolute(at(path, "cri"), n.CRI)
		}
		if n.Kubeconfig != "" {
			j.absolute(at(path, "kubeconfig"), n.Kubeconfig)
		}
		j.apiServer(path, n, apis)
		for _, r := range cluster.Roles() {
			j.component(at(path, roleField(r)), n, r, files)
		}
	}
	for i, m := range j.cfg.Members {
		if f := m.Run.StaticPod; f != "" && !files[m.Host+":"+f].IsZero() {
			j.add([]any{"members", i, "run", "staticPod"}, "%s is already the manifest of %s", f, files[m.Host+":"+f])
		}
	}
}

// roleField returns the name of a role's field in salvor.yaml.
func roleField(r cluster.Role) string {
	switch r {
	case cluster.RoleControllerManager:
		return "controllerManager"
	case cluster.RoleScheduler:
		return "scheduler"
	case cluster.RoleAPIServer:
	}
	return "apiServer"
}

// apiServer checks that a node has all the settings needed to query its API server, or none.
func (j *validator) apiServer(path []any, n cluster.Node, owners map[string]string) {
	has := n.APIServer != (cluster.Component{})
	switch {
	case has && n.API == "":
		j.add(at(path, "api"), "is required: the URL of this host's own API server")
	case has && n.Kubeconfig == "":
		j.add(at(path, "kubeconfig"), "is required: a kubeconfig on this host for its API server, such as /etc/kubernetes/admin.conf")
	case !has && n.API != "":
		j.add(at(path, "apiServer"), "is required if api is set: it specifies how the API server is started and stopped")
	}
	if n.API == "" {
		return
	}
	j.origin(at(path, "api"), n.API)
	switch owner, taken := owners[n.API]; {
	case taken:
		j.add(at(path, "api"), "%s is already the API server of host %s: use this host's own API server, not the load balancer", n.API, owner)
	case n.API == j.cfg.Kubernetes.LoadBalancer && len(j.cfg.APIServers()) > 1:
		j.add(at(path, "api"), "%s is the load balancer: use this host's own API server", n.API)
	}
	owners[n.API] = n.Host
}

func (j *validator) component(path []any, n cluster.Node, r cluster.Role, files map[string]i18n.Text) {
	c := n.Component(r)
	switch {
	case c.StaticPod != "" && c.Systemd != "":
		j.add(path, "staticPod and systemd are mutually exclusive: only one of them can run the %s", r)
	case c.Systemd != "":
		j.unit(at(path, "systemd"), c.Systemd)
	case c.StaticPod != "":
		j.manifest(at(path, "staticPod"), c.StaticPod)
		key := n.Host + ":" + c.StaticPod
		if owner, taken := files[key]; taken {
			j.add(at(path, "staticPod"), "%s is already the manifest of %s", c.StaticPod, owner)
		}
		files[key] = i18n.Textf("the %s on %s", r, n.Host)
	}
}

// manifest checks that a path names a file that a kubelet would read.
func (j *validator) manifest(path []any, value string) {
	if !nonUTF8Problem(value).IsZero() { // moving a symlink aside would leave the kubelet with the file itself
		j.add(path, "%q is not valid UTF-8, so it cannot appear in a plan: rename the manifest, or refer to it through a symlink to its directory", value)
		return
	}
	if !j.absolute(path, value) {
		return
	}
	if !staticpod.IsManifestName(value) {
		j.add(path, "%q is not a valid manifest name: it must not start with a dot, and must end in .yaml, .yml, .json or .manifest", value)
	}
}

// origin checks for an https URL without a path, query or credentials.
func (j *validator) origin(path []any, value string) {
	u, err := url.Parse(value)
	switch {
	case err != nil || u.Scheme != "https" || u.Hostname() == "":
		j.add(path, "%q must be a URL like https://10.0.0.11:6443", value)
	case u.User != nil:
		j.add(path, "%q must not contain a user or a password", value)
	case u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "":
		j.add(path, "%q must end after the port", value)
	}
}
