package kube

import "strings"

// Layer is a part of the data plane, which carries Pod traffic.
type Layer string

// The layers.
const (
	LayerProxy   Layer = "proxy"
	LayerNetwork Layer = "network"
	LayerDNS     Layer = "dns"
	LayerIngress Layer = "ingress"
)

// Layers returns the layers in dependency order.
func Layers() []Layer { return []Layer{LayerProxy, LayerNetwork, LayerDNS, LayerIngress} }

// LayerOf guesses from its name which layer a workload, Pod or service account belongs to. It
// returns "" for none.
func LayerOf(namespace, name string) Layer {
	for i, words := range [][]string{{"kube-proxy"}, {"calico", "cilium", "flannel", "weave", "canal", "antrea", "kube-router", "kindnet", "ovn"},
		{"coredns", "kube-dns", "nodelocaldns", "node-local-dns"}, {"ingress", "traefik", "haproxy", "contour", "envoy", "istio", "gateway"}} {
		for _, w := range words {
			plausibleNamespace := Layers()[i] == LayerIngress || namespace == "kube-system" || strings.Contains(namespace, w)
			if strings.Contains(name, w) && plausibleNamespace {
				return Layers()[i]
			}
		}
	}
	return ""
}
