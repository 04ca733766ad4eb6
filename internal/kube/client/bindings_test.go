package client_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/apiserver"
)

func TestIntegrationKubeletClientNeedsItsBindingOnlyWithoutAGroup(t *testing.T) {
	c := apiserver.Start(t).Client(t)
	wantLost := func(subject string, want bool) {
		t.Helper()
		host := cluster.KubernetesFacts{Certs: []cluster.KubeCertificate{{Certificate: cluster.Is(cluster.Certificate{Subject: subject})}}}
		lost, err := c.LostBindings(t.Context(), true, host)
		if err != nil || slices.Contains(lost, cluster.KubeletClientBinding()) != want {
			t.Errorf("%s: got %v, %v; want the kubelet client's binding among them: %v", subject, lost, err, want)
		}
	}
	bind := func(user string) {
		body := fmt.Sprintf(`{"metadata":{"name":%q},"roleRef":{"kind":"ClusterRole","name":"system:kubelet-api-admin"},"subjects":[{"kind":"User","name":%[1]q}]}`, user)
		if _, err := c.Do(t.Context(), http.MethodPost, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", json.RawMessage(body), nil); err != nil {
			t.Fatal(err)
		}
	}
	const user = "kube-apiserver-kubelet-client"
	bind("monitoring")
	wantLost("CN="+user+",O=kubeadm:cluster-admins", false)
	wantLost("CN="+user, true)
	bind(user)
	wantLost("CN="+user, false)
}
