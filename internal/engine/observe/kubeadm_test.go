package observe

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// kubeadmForces uploads kubeadm's configuration as a repair by hand leaves it.
func (c *control) kubeadmForces() {
	c.t.Helper()
	if got := c.node(c.t.Context()).Objects.Value.KubeadmForces; !cluster.Equal(got, cluster.Is(false)) {
		c.t.Errorf("without a kubeadm-config: %+v", got)
	}
	const config = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"kubeadm-config"},"data":{"ClusterConfiguration":
		"kind: ClusterConfiguration\netcd:\n  local:\n    extraArgs:\n    - name: force-new-cluster\n      value: \"true\"\n"}}`
	if err := c.post("/api/v1/namespaces/kube-system/configmaps", config); err != nil {
		c.t.Fatal(err)
	}
	c.keep(diagnose.ForceInKubeadm, diagnose.ForceInKubeadm)
}
