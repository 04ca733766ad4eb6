package diagnose

import (
	"net/url"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// servingBehindAPI returns the members that did not respond to Salvor, but serve a ready API server.
// An API server is ready only while it can read from an etcd quorum, so such a member is neither
// hung nor stopped. An API server that can also use a member that did respond proves nothing about
// the other members.
func (v view) servingBehindAPI() map[string]bool {
	out := map[string]bool{}
	for _, a := range v.apis(true) {
		if !ready(a.api) {
			continue
		}
		behind := v.membersUsedBy(a.host)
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

// membersUsedBy returns the members that a host's API server may use: those in its --etcd-servers
// flag, or all members if that is unknown.
func (v view) membersUsedBy(host string) []memberView {
	h, _ := v.facts.Host(host)
	var out []memberView
	for _, server := range strings.Split(etcdServers(h.Node.Kubernetes.Value), ",") {
		u, err := url.Parse(strings.TrimSpace(server))
		if err != nil || u.Host == "" {
			continue
		}
		for _, m := range v.members {
			if m.isAt(host, u) {
				out = append(out, m)
			}
		}
	}
	if len(out) == 0 {
		return v.members
	}
	return out
}

// etcdServers returns the --etcd-servers flag of the running API server, or else of its manifest.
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

// isAt reports whether the URL u, when used on host, leads to the member. On the member's own host,
// a loopback address with its port matches too.
func (m memberView) isAt(host string, u *url.URL) bool {
	for _, raw := range m.cfg.ClientURLs {
		own, err := url.Parse(raw)
		if err == nil && (own.Host == u.Host || m.cfg.Host == host && own.Port() == u.Port() && (loopback(u.Hostname()) || u.Hostname() == "localhost")) {
			return true
		}
	}
	return false
}
