package local

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// checkKubeadmForce uploads a kubeadm configuration with force-new-cluster, as a manual repair leaves it.
func (c *controlPlane) checkKubeadmForce() {
	c.t.Helper()
	if got := c.observeNode(c.t.Context()).Objects.Value.KubeadmForces; !cluster.Equal(got, cluster.Is(false)) {
		c.t.Errorf("without a kubeadm-config: %+v", got)
	}
	const config = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"kubeadm-config"},"data":{"ClusterConfiguration":
		"kind: ClusterConfiguration\netcd:\n  local:\n    extraArgs:\n    - name: force-new-cluster\n      value: \"true\"\n"}}`
	if err := c.post("/api/v1/namespaces/kube-system/configmaps", config); err != nil {
		c.t.Fatal(err)
	}
	c.capture(rules.ForceInKubeadm, rules.ForceInKubeadm)
}
