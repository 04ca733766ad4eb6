package local

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// kube-vip drops the endpoint when admin.conf loses its binding, so only the host's own API server shows why.
func TestIntegrationUnboundAdminWithoutEndpoint(t *testing.T) {
	t.Parallel()
	h := newFakeHost(t, newCA(t))
	s := apiserver.Start(t, "--client-ca-file="+h.underRoot("/etc/kubernetes/pki/ca.crt"))
	admin, err := h.ca.Issue(pki.Request{Use: pki.Client, CommonName: "kubernetes-admin", Organizations: []string{cluster.KubeadmAdmins},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(year)})
	if err != nil {
		t.Fatal(err)
	}
	endpoint := fmt.Sprintf("https://127.0.0.1:%d", ports.Free(t))
	h.write("/etc/kubernetes/admin.conf", fmt.Appendf(nil, `current-context: x
contexts: [{name: x, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: u, user: {client-certificate-data: %s, client-key-data: %s}}]
`, endpoint, filepath.Join(filepath.Dir(s.Kubeconfig), "ca.crt"), base64.StdEncoding.EncodeToString(admin.Cert), base64.StdEncoding.EncodeToString(admin.Key)))
	h.cfg.Kubernetes.Nodes = []cluster.Node{{Host: h.host, API: s.URL, Kubeconfig: "/etc/kubernetes/admin.conf"}}
	if got := h.checkClient(t.Context()); !got.Value.Unbound || got.Value.URL != s.URL {
		t.Errorf("without the binding: got %+v, want a rejection by %s", got, s.URL)
	}
	type object = map[string]any
	binding := object{"metadata": object{"name": cluster.KubeadmAdmins}, "roleRef": object{"kind": "ClusterRole", "name": "cluster-admin"},
		"subjects": []object{{"kind": "Group", "name": cluster.KubeadmAdmins}}}
	if _, _, err := s.Client(t).Create(t.Context(), "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", binding, client.WriteOptions{Manager: "people"}); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the binding to take effect", func() bool { return !h.checkClient(t.Context()).Value.Unbound })
	if got := h.checkClient(t.Context()); got.Value.Error == "" || got.Value.URL != endpoint {
		t.Errorf("with the binding: got %+v, want the failure of %s", got, endpoint)
	}
}
