package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
	"strings"
	"time"
)

// KubeletFile is where a kubelet that has joined with kubeadm keeps its certificate and key
// for the API.
const KubeletFile = "/var/lib/kubelet/pki/kubelet-client-current.pem"

// nodeName begins the name of every kubelet (k8s.io/kubernetes
// plugin/pkg/auth/nodeidentifier).
const nodeName = "system:node:"

// ForUnseen gives the tasks that make new certificates for the kubelets of workers that
// could not be asked: node names by host. They are like that of a kubelet that was seen,
// with their own name, and stay where they are signed until somebody fetches them.
func ForUnseen(machines []Machine, nodes map[string]string) []Task {
	d := decider{machines: machines}
	like, from, ok := d.kubelet()
	if !ok {
		return nil
	}
	var out []Task
	for host, node := range nodes {
		r := like
		r.As = nodeName + node
		out = append(out, Task{Host: host, From: from, Unseen: true, Files: []Renewal{r}})
	}
	slices.SortFunc(out, func(a, b Task) int { return strings.Compare(a.Host, b.Host) })
	return out
}

// kubelet finds a kubelet's certificate whose CA has its key on a host, and that host.
func (d *decider) kubelet() (like Renewal, from string, ok bool) {
	for _, m := range d.machines {
		if m.List == nil {
			continue
		}
		for _, c := range m.Certificates {
			if c.SelfSigned || c.CA() || !strings.Contains(c.Subject, "CN="+nodeName) {
				continue
			}
			host, ca, ok := d.signer(m, c)
			if !ok || host == "" || host != m.Host && c.DER == nil {
				continue
			}
			r := Renewal{Path: c.Place(), Digest: c.Digest, Key: c.Key, Signer: ca.Place(), SignerKey: ca.Key, Lifetime: d.validity(m)}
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

// named gives a certificate another common name, to make a successor of it.
func named(old *x509.Certificate, name string) (*x509.Certificate, error) {
	subject, err := asn1.Marshal(pkix.Name{Organization: old.Subject.Organization, CommonName: name}.ToRDNSequence())
	if err != nil {
		return nil, err
	}
	other := *old
	other.RawSubject = subject
	return &other, nil
}

// Answers tells whether a program of the machine was heard at one of its ports.
func (m Machine) Answers(program string) bool {
	return m.List != nil && slices.ContainsFunc(m.Ports, func(p Port) bool { return p.Program == program })
}

// Serves tells whether the machine's API server shows its clients a valid certificate, and
// has valid ones for its own ways to etcd and to the kubelets.
func (m Machine) Serves() bool {
	if m.List == nil {
		return false
	}
	ended := slices.ContainsFunc(m.Certificates, func(c Certificate) bool {
		return m.At.After(c.NotAfter) && slices.ContainsFunc(c.Users, func(u User) bool { return u.Program == programAPIServer || u.Program == programEtcd })
	})
	valid := func(from, to time.Time) bool { return !m.At.Before(from) && !m.At.After(to) }
	return !ended && slices.ContainsFunc(m.Ports, func(p Port) bool {
		return p.Program == programAPIServer && valid(p.Certificate.NotBefore, p.Certificate.NotAfter)
	})
}
