package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
	"strings"
	"time"
)

// KubeletFile is where a kubelet that joined with kubeadm keeps its client certificate and key.
const KubeletFile = "/var/lib/kubelet/pki/kubelet-client-current.pem"

// nodeNamePrefix starts the common name of every kubelet (k8s.io/kubernetes
// plugin/pkg/auth/nodeidentifier).
const nodeNamePrefix = "system:node:"

// ForUnseen returns the tasks that issue kubelet certificates for unreachable workers. nodes maps
// their host names to node names. Each certificate is modeled on that of a reachable kubelet, and
// stays on the signing host until the operator copies it.
func ForUnseen(hosts []HostReport, nodes map[string]string) []Task {
	d := decider{hosts: hosts}
	like, from, ok := d.findKubeletModel()
	if !ok {
		return nil
	}
	var out []Task
	for host, node := range nodes {
		r := like
		r.CommonName = nodeNamePrefix + node
		out = append(out, Task{Host: host, From: from, Unreachable: true, Files: []Renewal{r}})
	}
	slices.SortFunc(out, func(a, b Task) int { return strings.Compare(a.Host, b.Host) })
	return out
}

// findKubeletModel finds a kubelet certificate to use as a model, and a host that has its CA's key.
func (d *decider) findKubeletModel() (like Renewal, from string, ok bool) {
	for _, m := range d.hosts {
		if m.List == nil {
			continue
		}
		for _, c := range m.Certificates {
			if c.SelfSigned || c.CA() || c.Reissue != "" || !strings.Contains(c.Subject, "CN="+nodeNamePrefix) {
				continue
			}
			host, ca, ok := d.findSigner(m, c)
			if !ok || host == "" || host != m.Host && c.DER == nil {
				continue
			}
			r := Renewal{Path: c.RealPath(), Digest: c.Digest, Key: c.Key, Signer: ca.RealPath(), SignerKey: ca.Key, Lifetime: d.validity(m)}
			if c.Embedded {
				r.Key = ""
			}
			if host != m.Host {
				r.Old = c.DER
			}
			return r, host, true
		}
	}
	return Renewal{}, "", false
}

// withCommonName returns a copy of a certificate with another common name, for use as a template.
func withCommonName(old *x509.Certificate, name string) (*x509.Certificate, error) {
	subject, err := asn1.Marshal(pkix.Name{Organization: old.Subject.Organization, CommonName: name}.ToRDNSequence())
	if err != nil {
		return nil, err
	}
	other := *old
	other.RawSubject = subject
	return &other, nil
}

// Answers reports whether a component responded on one of its ports.
func (m HostReport) Answers(program string) bool {
	return m.List != nil && slices.ContainsFunc(m.Ports, func(p Port) bool { return p.Program == program })
}

// Serves reports whether the host's API server presents a valid certificate, and no certificate
// that the API server or etcd uses has expired.
func (m HostReport) Serves() bool {
	if m.List == nil {
		return false
	}
	expired := slices.ContainsFunc(m.Certificates, func(c Certificate) bool {
		return m.At.After(c.NotAfter) && slices.ContainsFunc(c.Users, func(u User) bool { return u.Program == programAPIServer || u.Program == programEtcd })
	})
	valid := func(from, to time.Time) bool { return !m.At.Before(from) && !m.At.After(to) }
	return !expired && slices.ContainsFunc(m.Ports, func(p Port) bool {
		return p.Program == programAPIServer && valid(p.Certificate.NotBefore, p.Certificate.NotAfter)
	})
}
