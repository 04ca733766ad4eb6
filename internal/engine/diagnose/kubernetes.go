package diagnose

import (
	"net/netip"
	"net/url"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// kubeView is the Kubernetes installation on one host.
type kubeView struct {
	host  string
	now   time.Time
	node  cluster.NodeFacts
	facts cluster.KubernetesFacts
}

// kubes returns the reachable hosts that have Kubernetes installed.
func (v view) kubes() []kubeView {
	var out []kubeView
	for _, h := range v.facts.Hosts {
		if k := h.Node.Kubernetes; h.Reached.OK && k.OK && k.Value.Present {
			out = append(out, kubeView{h.Name, v.clockOf(h), h.Node, k.Value})
		}
	}
	return out
}

func (v view) kube(host string) (kubeView, bool) {
	for _, k := range v.kubes() {
		if k.host == host {
			return k, true
		}
	}
	return kubeView{}, false
}

// shortDigest returns a prefix of a digest that is long enough to distinguish it.
func shortDigest(digest string) string { return digest[:min(16, len(digest))] }

// urlHost returns the host name in a URL, or "" if there is none.
func urlHost(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

func isIP(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil
}

func loopback(s string) bool {
	a, err := netip.ParseAddr(s)
	return err == nil && a.IsLoopback()
}
