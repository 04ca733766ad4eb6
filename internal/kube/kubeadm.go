package kube

import (
	"bytes"
	"regexp"
	"time"

	"go.yaml.in/yaml/v3"
)

// CertificateValidity returns the certificateValidityPeriod of a kubeadm ClusterConfiguration
// (kubeadm.k8s.io/v1beta4), or 0 if it is not set. text may contain several YAML documents, or be the
// kubeadm-config ConfigMap.
func CertificateValidity(text []byte) time.Duration {
	type configuration struct {
		Kind   string `yaml:"kind"`
		Period string `yaml:"certificateValidityPeriod"`
		Data   struct {
			Cluster string `yaml:"ClusterConfiguration"`
		} `yaml:"data"`
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var c configuration
		if err := decoder.Decode(&c); err != nil {
			return 0
		}
		if c.Kind == "ConfigMap" && c.Data.Cluster != "" {
			return CertificateValidity([]byte(c.Data.Cluster))
		}
		if d, err := time.ParseDuration(c.Period); c.Kind == "ClusterConfiguration" && err == nil && d > 0 {
			return d
		}
	}
}

// StoredCertificateValidity is like CertificateValidity, for the kubeadm-config ConfigMap as stored
// in etcd. It searches the raw value, which contains the YAML text in any encoding.
func StoredCertificateValidity(value []byte) time.Duration {
	found := regexp.MustCompile(`certificateValidityPeriod: *["']?([0-9a-z.]+)`).FindSubmatch(value)
	if found == nil {
		return 0
	}
	d, err := time.ParseDuration(string(found[1]))
	if err != nil || d < 0 {
		return 0
	}
	return d
}
