package diagnose

import (
	"net/netip"
	"net/url"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// kubeView is the Kubernetes of one host.
type kubeView struct {
	host  string
	now   time.Time
	node  cluster.NodeFacts
	facts cluster.KubernetesFacts
}

// kubes are the reached hosts with Kubernetes on them.
func (v view) kubes() []kubeView { return v.kubeViews }

func (v view) findKubes() []kubeView {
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

// short is the beginning of a digest, enough to tell two apart.
func short(digest string) string { return digest[:min(16, len(digest))] }

// urlHost gives the host part of a URL, empty when there is none.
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
