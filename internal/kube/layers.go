package kube

import "strings"

// Layer is a part of what carries the traffic of pods.
type Layer string

// The layers.
const (
	LayerProxy   Layer = "proxy"
	LayerNetwork Layer = "network"
	LayerDNS     Layer = "dns"
	LayerIngress Layer = "ingress"
)

// Layers gives them in the order in which they stand on each other.
func Layers() []Layer { return []Layer{LayerProxy, LayerNetwork, LayerDNS, LayerIngress} }

// LayerOf tells by its name which layer a workload, pod or account belongs to, if any.
func LayerOf(namespace, name string) Layer {
	for i, words := range [][]string{{"kube-proxy"}, {"calico", "cilium", "flannel", "weave", "canal", "antrea", "kube-router", "kindnet", "ovn"},
		{"coredns", "kube-dns", "nodelocaldns", "node-local-dns"}, {"ingress", "traefik", "haproxy", "contour", "envoy", "istio", "gateway"}} {
		for _, w := range words {
			if strings.Contains(name, w) && (Layers()[i] == LayerIngress || namespace == "kube-system" || strings.Contains(namespace, w)) {
				return Layers()[i]
			}
		}
	}
	return ""
}
