package local

import (
	"crypto/x509"
	"encoding/pem"
	"net"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// apiTargets returns the host's own API server, as its manifest describes it, the load balancer, and
// every address in the host's kubeconfigs.
func (h localHost) apiTargets(k cluster.Known[cluster.KubernetesFacts]) []cluster.APIServer {
	var out []cluster.APIServer
	seen := map[string]bool{}
	for _, f := range apiServerManifests(k.Value.Manifests.Value) {
		port, ok := f.Pod.Value.Flag("secure-port")
		if !ok {
			port = "6443"
		}
		address, ok := f.Pod.Value.Flag("advertise-address")
		if !ok {
			address = "127.0.0.1"
		}
		u := "https://" + net.JoinHostPort(address, port)
		if !seen[u] {
			seen[u], seen["https://"+net.JoinHostPort("127.0.0.1", port)] = true, true
			out = append(out, cluster.APIServer{URL: u, Direct: true, NamedIn: f.Path})
		}
	}
	if n, ok := h.cfg.Node(h.host); ok && n.API != "" && len(out) == 0 {
		seen[n.API] = true
		out = append(out, cluster.APIServer{URL: n.API, Direct: true, NamedIn: "salvor.yaml"})
	}
	if u := strings.TrimSuffix(h.cfg.Kubernetes.LoadBalancer, "/"); u != "" && !seen[u] {
		seen[u] = true
		out = append(out, cluster.APIServer{URL: u, NamedIn: "salvor.yaml"})
	}
	if h.combined() != nil {
		return out // its kubeconfigs lead to its own process
	}
	for _, c := range k.Value.Configs {
		u := strings.TrimSuffix(c.Server.Value, "/")
		if !c.Server.OK || seen[u] {
			continue
		}
		seen[u] = true
		out = append(out, cluster.APIServer{URL: u, NamedIn: c.Path})
	}
	return out
}

// withProbeResult returns a with the result of its probe.
func (h localHost) withProbeResult(a cluster.APIServer, p client.ProbeResult) cluster.APIServer {
	probe.FillAPIServer(&a, p)
	a.Certificate.Value.Stranger = p.Served != nil && h.notIssuedByClusterCA(p.Served)
	a.At = time.Now().UTC()
	return a
}

// notIssuedByClusterCA reports whether the host's cluster CA definitely did not issue a certificate.
// It checks the signature, because the CAs of all kubeadm clusters have the same name.
func (h localHost) notIssuedByClusterCA(c *x509.Certificate) bool {
	ca, _ := h.read(h.inPKIDir(h.layout().ServerCA))
	issued, err := pki.Issued(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}), ca)
	return err == nil && !issued
}
