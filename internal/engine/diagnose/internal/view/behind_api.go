package view

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
)

// servingBehindAPI returns the members that did not respond to Salvor, but serve a ready API server.
// An API server is ready only while it can read from an etcd quorum, so such a member is neither
// hung nor stopped. An API server that can also use a member that did respond proves nothing about
// the other members.
func servingBehindAPI(v Cluster) map[string]bool {
	out := map[string]bool{}
	for _, a := range v.APIProbes(Direct) {
		if !Ready(a.API) || usesOnlyLostMembers(v, a.Host) {
			continue
		}
		behind := membersUsedBy(v, a.Host)
		anyResponded := slices.ContainsFunc(behind, func(m Member) bool { return m.Facts.Live.OK || m.Facts.RunsAstray() })
		for _, m := range behind {
			if !anyResponded && m.Reached && !v.IsForeign(m) {
				out[m.Config.Name] = true
			}
		}
	}
	return out
}

// usesOnlyLostMembers reports whether every etcd server of a host's API server is a member with
// neither a process nor data. An API server can report ready for a moment after they have crashed.
func usesOnlyLostMembers(v Cluster, host string) bool {
	if m, ok := v.ServerOn(host); ok {
		return m.DirGone() // the server has fallen back to another datastore
	}
	h, _ := v.Facts.Host(host)
	for server := range strings.SplitSeq(etcdServers(h.Node.Kubernetes.Value), ",") {
		u, err := url.Parse(strings.TrimSpace(server))
		isLost := func(m Member) bool {
			return m.isAt(host, u) && m.DirGone() && m.Facts.Process.OK && !m.Facts.Process.Value.Running
		}
		if err != nil || u.Host == "" || !slices.ContainsFunc(v.Members, isLost) {
			return false
		}
	}
	return true
}

// membersUsedBy returns the members that a host's API server may use: those in its --etcd-servers
// flag, or all members if that is unknown.
func membersUsedBy(v Cluster, host string) []Member {
	if m, ok := v.ServerOn(host); ok {
		return []Member{m}
	}
	h, _ := v.Facts.Host(host)
	var out []Member
	for _, server := range strings.Split(etcdServers(h.Node.Kubernetes.Value), ",") {
		u, err := url.Parse(strings.TrimSpace(server))
		if err != nil || u.Host == "" {
			continue
		}
		for _, m := range v.Members {
			if m.isAt(host, u) {
				out = append(out, m)
			}
		}
	}
	if len(out) == 0 {
		return v.Members
	}
	return out
}

// etcdServers returns the API server's --etcd-servers flag, or "" if it is unknown.
func etcdServers(k cluster.KubernetesFacts) string {
	list, _ := apiServerFlag(k, "etcd-servers")
	return list
}

// apiServerFlag returns a flag of the running API server, or else of its manifest.
func apiServerFlag(k cluster.KubernetesFacts, name string) (string, bool) {
	const component = string(cluster.RoleAPIServer)
	if value, ok := (cluster.StaticPod{Command: k.Running.Value[component].Command}).Flag(name); ok {
		return value, true
	}
	for _, f := range k.Manifests.Value {
		if value, ok := f.Pod.Value.Flag(name); ok && f.Pod.Value.Name == component {
			return value, true
		}
	}
	return "", false
}

// isAt reports whether the URL u, when used on host, leads to the member. On the member's own host,
// a loopback address with its port matches too.
func (m Member) isAt(host string, u *url.URL) bool {
	for _, raw := range m.Config.ClientURLs {
		own, err := url.Parse(raw)
		viaLoopback := m.Config.Host == host && (IsLoopback(u.Hostname()) || u.Hostname() == "localhost")
		if err == nil && (own.Host == u.Host || viaLoopback && own.Port() == u.Port()) {
			return true
		}
	}
	return false
}

// APIProbe is the result of probing one API server URL from one host.
type APIProbe struct {
	Host string
	API  cluster.APIServer
}

// Direct and ViaBalancer select the probes of an API server's own address, or those through a load balancer.
const (
	Direct      = true
	ViaBalancer = false
)

// APIProbes returns the probes that the hosts made, either Direct or ViaBalancer.
func (v Cluster) APIProbes(direct bool) []APIProbe {
	var out []APIProbe
	for i := range v.Facts.Hosts { // by index, because the facts are too large to copy
		h := &v.Facts.Hosts[i]
		for j := range h.Node.APIServers {
			if a := &h.Node.APIServers[j]; h.Reached.OK && a.Direct == direct && a.Layer != "" {
				out = append(out, APIProbe{h.Name, *a})
			}
		}
	}
	return out
}

// Ready reports whether an API server passed its readiness check.
func Ready(a cluster.APIServer) bool { return chain.APIResponse(a) == chain.Serving }

// IsLoopback reports whether s is a loopback IP address.
func IsLoopback(s string) bool {
	a, err := netip.ParseAddr(s)
	return err == nil && a.IsLoopback()
}
