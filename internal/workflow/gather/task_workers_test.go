package gather

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

// withKubelet returns an in-process host whose kubelet has joined api.
func withKubelet(h cluster.Host, api string) transport.Transport {
	methods := rpc.Methods("test")
	methods["kubelet"] = func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
		return discover.Kubelet{Node: cluster.Node{Host: h.Name}, Addresses: []string{"127.0.0.1"}, Joins: []string{api}}, nil
	}
	return transport.Local{Run: transport.Command{Version: "test", Methods: func(string) transport.Methods { return methods }}.Run}
}

func TestTaskGetsUnlistedWorkers(t *testing.T) {
	t.Setenv(sshconfig.Variable, "none")
	const api = "https://127.0.0.1:1"
	world := objectstest.New(t)
	for _, name := range []string{"h", "worker"} {
		_, nodeErr := world.Client.Put(t.Context(), "/registry/minions/"+name, fmt.Sprintf(
			`{"apiVersion":"v1","kind":"Node","metadata":{"name":%q},"status":{"addresses":[{"type":"InternalIP","address":"127.0.0.1"}]}}`, name))
		_, leaseErr := world.Client.Put(t.Context(), "/registry/leases/kube-node-lease/"+name, fmt.Sprintf(
			`{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":%q,"namespace":"kube-node-lease"},"spec":{"renewTime":"2100-01-01T00:00:00.000000Z"}}`, name))
		if err := errors.Join(nodeErr, leaseErr); err != nil {
			t.Fatal(err)
		}
	}
	world.Snapshot() // commits the db
	cfg := world.Config
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "h", API: api, APIServer: cluster.Component{StaticPod: t.TempDir() + "/api.yaml"}}}
	w := &workflow.Workflow{Version: "test", Transport: func(h cluster.Host) (transport.Transport, error) { return withKubelet(h, api), nil }}
	w.Progress.Write = t.Logf
	for _, clientURL := range []string{cfg.Members[0].ClientURLs[0], "http://127.0.0.1:1"} { // etcd responds, and then does not
		cfg.Members[0].ClientURLs = []string{clientURL}
		fleet, err := w.Fleet(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer fleet.Close()
		added := AddWorkers(t.Context(), w, fleet, "case")
		if got := fmt.Sprint(added, fleet.Config.ClusterHosts()); got != "1 [h worker]" {
			t.Errorf("with %s: got %s, want 1 [h worker]", clientURL, got)
		}
	}
}
