package client

import (
	"context"
	"regexp"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KubeadmConfig is what matters in the ConfigMap kubeadm-config.
type KubeadmConfig struct {
	// Version is the version of Kubernetes that `kubeadm upgrade node` installs.
	Version string
	// ForcesNewCluster is true if kubeadm adds --force-new-cluster to every etcd manifest that it writes.
	ForcesNewCluster bool
}

var kubernetesVersion = regexp.MustCompile(`(?m)^kubernetesVersion: *["']?([\w.+-]+)`)

// KubeadmConfig reads the ConfigMap kubeadm-config. The result is zero if there is none.
func (c *Client) KubeadmConfig(ctx context.Context) (k KubeadmConfig, err error) {
	var config struct{ Data map[string]string }
	if found, err := c.find(ctx, "/api/v1/namespaces/kube-system/configmaps/kubeadm-config", &config); !found {
		return k, err
	}
	text := config.Data["ClusterConfiguration"]
	if m := kubernetesVersion.FindStringSubmatch(text); m != nil {
		k.Version = m[1]
	}
	k.ForcesNewCluster, err = forcesNewCluster(text)
	return k, err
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

// MissingKubeadmObjects returns the paths of the standard kubeadm objects that this cluster lacks.
// The DNS Service may be named kube-dns or, with Kubespray, coredns.
func (c *Client) MissingKubeadmObjects(ctx context.Context) ([]string, error) {
	const core = "/api/v1/namespaces/kube-system/"
	out, err := c.missingPaths(ctx, []string{core + "configmaps/kubeadm-config", core + "configmaps/kubelet-config", "/api/v1/namespaces/kube-public/configmaps/cluster-info"})
	if err != nil {
		return nil, err
	}
	if i := slices.Index(out, core+"configmaps/kubelet-config"); i >= 0 {
		// Before Kubernetes 1.24, the name ends in the version.
		if found, err := c.find(ctx, out[i]+"-1.23", nil); err != nil {
			return nil, err
		} else if found {
			out = slices.Delete(out, i, i+1)
		}
	}
	dns := []string{core + "services/kube-dns", core + "services/coredns"}
	missingDNS, err := c.missingPaths(ctx, dns)
	if len(missingDNS) == len(dns) {
		out = append(out, dns[0])
	}
	return out, err
}

func (c *Client) missingPaths(ctx context.Context, paths []string) ([]string, error) {
	var out []string
	for _, p := range paths {
		if found, err := c.find(ctx, p, nil); err != nil {
			return nil, err
		} else if !found {
			out = append(out, p)
		}
	}
	return out, nil
}
