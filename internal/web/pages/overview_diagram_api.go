package pages

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
)

func apiServerBoxes(o workflow.Observation) (out []box) {
	f := o.Facts
	for _, h := range f.Hosts {
		n, _ := f.Config.Node(h.Name)
		own := slices.IndexFunc(h.Node.APIServers, func(a cluster.APIServer) bool { return a.Direct })
		// From outside, only a response says something about the server: the network may be at fault.
		outside := slices.IndexFunc(f.Outside, func(a cluster.APIServer) bool { return a.URL == n.API && a.Ready.OK })
		var probe cluster.APIServer
		switch {
		case own >= 0 && h.Reached.OK:
			probe = h.Node.APIServers[own]
		case outside >= 0:
			probe = f.Outside[outside]
		case n.API == "" && n.APIServer == (cluster.Component{}):
			continue
		}
		b := probeBox(probe)
		b.Name, b.Host = h.Name, h.Name
		if m := f.Config.Managed; m != nil {
			b.Name, b.Host, b.Remark = strings.TrimPrefix(m.Server, "https://"), "", i18n.Textf("the provider runs the control plane")
			if !probe.Ready.OK {
				b.State, b.Status = page.Unknown, i18n.Textf("not observed")
			}
		} else if !h.Reached.OK {
			b.Remark = i18n.Textf("host not reached")
		}
		out = append(out, b.withFindings(o.Diagnosis.Findings, "apiserver-", "managed-", "k3s-"))
	}
	return out
}

func probeBox(a cluster.APIServer) box {
	switch {
	case a.Layer == "":
		return box{State: page.Unknown, Status: i18n.Textf("not observed")}
	case a.Layer != cluster.LayerHTTP:
		return box{State: page.Problem, Status: i18n.Textf("not responding")}
	case !a.Ready.OK:
		return box{State: page.Unknown, Status: i18n.Textf("readiness unknown")}
	case !a.Ready.Value.OK:
		return box{State: page.Problem, Status: i18n.Textf("not ready")}
	}
	return box{State: page.OK, Status: i18n.Textf("ready")}
}

// balancerURL returns the load balancer in salvor.yaml, or else an address from a kubeconfig that
// belongs to no API server.
func balancerURL(cfg cluster.Config, probes []cluster.APIServer) string {
	if cfg.Kubernetes.LoadBalancer != "" {
		return strings.TrimSuffix(cfg.Kubernetes.LoadBalancer, "/")
	}
	for _, a := range probes {
		if !slices.ContainsFunc(probes, func(b cluster.APIServer) bool { return b.Direct && b.URL == a.URL }) {
			return a.URL
		}
	}
	return ""
}

// balancerBoxes combines all probes of the load balancer into one box, if there is a load balancer.
func balancerBoxes(o workflow.Observation) []box {
	probes, anyHostReached := slices.Clone(o.Facts.Outside), false
	for _, h := range o.Facts.Hosts {
		probes, anyHostReached = append(probes, h.Node.APIServers...), anyHostReached || h.Reached.OK
	}
	url := balancerURL(o.Facts.Config, probes)
	if url == "" {
		return nil
	}
	seen, accepts := map[page.State]bool{}, false
	for _, a := range probes {
		if a.URL == url {
			seen[probeBox(a).State], accepts = true, accepts || cmp.Or(a.Layer, cluster.LayerNone) != cluster.LayerNone
		}
	}
	b := box{Name: strings.TrimPrefix(url, "https://"), State: page.Unknown, Status: i18n.Textf("readiness unknown")}
	switch {
	case seen[page.OK] && seen[page.Problem]:
		b.State, b.Status = page.Warning, i18n.Textf("some requests fail")
	case seen[page.OK]:
		b.State, b.Status = page.OK, i18n.Textf("ready")
	case seen[page.Problem] && accepts:
		b.State, b.Status = page.Warning, i18n.Textf("reaches no ready API server")
	case seen[page.Problem] && anyHostReached:
		b.State, b.Status = page.Problem, i18n.Textf("not responding")
	}
	return []box{b.withFindings(o.Diagnosis.Findings, "load-balancer-")}
}
