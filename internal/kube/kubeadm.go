package kube

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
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

// KubeadmForcesNewCluster reports whether the kubeadm-config ConfigMap makes kubeadm add
// --force-new-cluster to etcd's manifests. It returns false if the ConfigMap does not exist.
func (c *Client) KubeadmForcesNewCluster(ctx context.Context) (bool, error) {
	var config struct {
		Data map[string]string `json:"data"`
	}
	_, err := c.Do(ctx, http.MethodGet, "/api/v1/namespaces/kube-system/configmaps/kubeadm-config", nil, &config)
	if status := (*StatusError)(nil); errors.As(err, &status) && status.Code == http.StatusNotFound {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return forcesNewCluster(config.Data["ClusterConfiguration"])
}

// forcesNewCluster checks the etcd.local section of a ClusterConfiguration.
func forcesNewCluster(text string) (bool, error) {
	var c struct {
		Etcd struct {
			Local struct {
				Args extras `yaml:"extraArgs"`
				Envs extras `yaml:"extraEnvs"`
			} `yaml:"local"`
		} `yaml:"etcd"`
	}
	if err := yaml.Unmarshal([]byte(text), &c); err != nil {
		return false, i18n.Errorf("read kubeadm-config: %w", err)
	}
	// etcd does not start at all if the value is not a boolean.
	flag, _ := strconv.ParseBool(c.Etcd.Local.Args["force-new-cluster"])
	env, _ := strconv.ParseBool(c.Etcd.Local.Envs["ETCD_FORCE_NEW_CLUSTER"])
	return flag || env, nil
}

// extras holds extraArgs or extraEnvs, which are a map up to kubeadm.k8s.io/v1beta3 and a list from
// v1beta4 on.
type extras map[string]string

// UnmarshalYAML implements yaml.Unmarshaler.
func (e *extras) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.SequenceNode {
		return n.Decode((*map[string]string)(e))
	}
	var list []struct{ Name, Value string }
	err := n.Decode(&list)
	*e = extras{}
	for _, x := range list {
		(*e)[x.Name] = x.Value
	}
	return err
}
