package certs

import (
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
)

// validity returns the certificate validity period from a kubeadm configuration file on this host,
// or zero if none sets it.
func (r *reader) validity() cluster.Duration {
	for _, pattern := range []string{kubernetesDir + "/kubeadm*", "/root/kubeadm*", "/etc/kubeadm*"} {
		found, _ := filepath.Glob(r.underRoot(pattern)) // the patterns are well-formed
		for _, f := range found {
			path, err := filepath.Rel(r.underRoot("/"), f)
			if err != nil {
				continue
			}
			if data, _, err := r.read("/" + path); err == nil {
				if d := kube.CertificateValidity(data); d > 0 {
					return cluster.Duration(d)
				}
			}
		}
	}
	return 0
}
