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

// CertificateValidity is what a kubeadm ClusterConfiguration says of how long the
// certificates live that it issues; 0 when it says nothing. The text may hold several
// documents, or be the ConfigMap kubeadm-config (kubeadm.k8s.io/v1beta4,
// ClusterConfiguration.certificateValidityPeriod).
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

// StoredCertificateValidity is CertificateValidity of the ConfigMap kubeadm-config as an
// API server stores it: its text stands in there as it is, whatever the form.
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

// KubeadmForcesNewCluster tells whether the ConfigMap kubeadm-config has kubeadm write
// --force-new-cluster into etcd's manifests. One that does not exist does not.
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

// forcesNewCluster reads etcd.local of a ClusterConfiguration.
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
	// With a value that is no boolean etcd does not start at all.
	flag, _ := strconv.ParseBool(c.Etcd.Local.Args["force-new-cluster"])
	env, _ := strconv.ParseBool(c.Etcd.Local.Envs["ETCD_FORCE_NEW_CLUSTER"])
	return flag || env, nil
}

// extras are values by name: a map up to kubeadm.k8s.io/v1beta3, a list since v1beta4.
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
