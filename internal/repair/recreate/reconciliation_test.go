package recreate

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestPauseUntilRestored(t *testing.T) {
	const spec, capi, crossplane = "spec paused", "metadata annotations cluster.x-k8s.io/paused", "metadata annotations crossplane.io/paused"
	for _, c := range []struct{ kind, body, field string }{
		{"cluster.x-k8s.io/Cluster", `{"metadata": {}, "spec": {}}`, spec},
		{"cluster.x-k8s.io/Cluster", `{"metadata": {}, "spec": {"paused": false}}`, spec},
		{"cluster.x-k8s.io/Cluster", `{"metadata": {}, "spec": {"paused": true}}`, spec},
		{"cluster.x-k8s.io/Machine", `{"metadata": {"annotations": {"cluster.x-k8s.io/paused": ""}}}`, capi},
		{"controlplane.cluster.x-k8s.io/KubeadmControlPlane", `{"metadata": {}, "spec": {"replicas": 3}}`, capi},
		{"example.org/XNetwork", `{"metadata": {"annotations": {"a": "b"}}, "spec": {"compositionRef": {"name": "aws"}}}`, crossplane},
		{"example.org/Network", `{"metadata": {}, "spec": {"crossplane": {"compositionRef": {"name": "aws"}}}}`, crossplane},
		{"postgresql.cnpg.io/Cluster", `{"metadata": {}, "spec": {}}`, ""},
		{"controlplane.cluster.x-k8s.io/KubeadmControlPlaneTemplate", `{"metadata": {}, "spec": {"template": {}}}`, ""},
	} {
		body, err := Decode([]byte(c.body))
		if err != nil {
			t.Fatal(err)
		}
		edit.Map(body, "metadata")["name"] = "x"
		group, kind, _ := strings.Cut(c.kind, "/")
		r := worklist.Ref{Group: group, Kind: kind}
		paused := PauseUntilRestored(Object{Ref: r, Body: body}, nil)
		value := edit.Get(paused, strings.Fields(c.field)...)
		if isPaused := value == true || value == "true"; isPaused != (c.field != "") || IsPausedUntilRestored(paused) != isPaused || IsPausedUntilRestored(body) {
			t.Errorf("%s: got %v from %v, want a copy that is paused by %q", c.kind, paused, body, c.field)
		}
		Prepare(Object{Ref: r, Body: paused}) // a backup from the middle of a restore
		if diff := cmp.Diff(body, paused); diff != "" {
			t.Errorf("%s without the pause (-want +got):\n%s", c.kind, diff)
		}
	}
}
