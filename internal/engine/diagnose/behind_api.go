package diagnose

import (
	"net/url"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// servingBehindAPI finds the members that did not answer Salvor although an API server
// serves from them: one is ready only while it can read through a quorum of etcd.
// Whatever kept such a member from answering, it neither hangs nor stands still.
// An API server that may as well use a member that did answer proves nothing of the
// others.
func (v view) servingBehindAPI() map[string]bool {
	out := map[string]bool{}
	for _, a := range v.apis(true) {
		if !ready(a.api) {
			continue
		}
		behind := v.behind(a.host)
		answers := false
		for _, m := range behind {
			answers = answers || m.facts.Live.OK
		}
		for _, m := range behind {
			if !answers && m.reached && !v.foreign(m) {
				out[m.cfg.Name] = true
			}
		}
	}
	return out
}

// behind are the members that a host's API server may use: those that its command
// line names, or all where that is not known.
func (v view) behind(host string) []memberView {
	h, _ := v.facts.Host(host)
	var out []memberView
	for _, server := range strings.Split(etcdServers(h.Node.Kubernetes.Value), ",") {
		u, err := url.Parse(strings.TrimSpace(server))
		if err != nil || u.Host == "" {
			continue
		}
		for _, m := range v.members {
			if m.at(host, u) {
				out = append(out, m)
			}
		}
	}
	if len(out) == 0 {
		return v.members
	}
	return out
}

// etcdServers is what a machine's API server is told, as it runs or else as its
// manifest says.
func etcdServers(k cluster.KubernetesFacts) string {
	const component = string(cluster.RoleAPIServer)
	if list, ok := (cluster.StaticPod{Command: k.Running.Value[component].Command}).Flag("etcd-servers"); ok {
		return list
	}
	for _, f := range k.Manifests.Value {
		if list, ok := f.Pod.Value.Flag("etcd-servers"); ok && f.Pod.Value.Name == component {
			return list
		}
	}
	return ""
}

// at tells whether a URL that is used on a host leads to a member. On its own host
// a member is found at any address, by its port.
func (m memberView) at(host string, u *url.URL) bool {
	for _, raw := range m.cfg.ClientURLs {
		own, err := url.Parse(raw)
		if err == nil && (own.Host == u.Host || m.cfg.Host == host && own.Port() == u.Port() && (loopback(u.Hostname()) || u.Hostname() == "localhost")) {
			return true
		}
	}
	return false
}
