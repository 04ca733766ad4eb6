package cli

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/apiserver"
)

// TestIntegrationUndoRewind rewinds a cluster that has a copy of an API server's objects. That API server then
// stands in for the rewound cluster's.
func TestIntegrationUndoRewind(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	server := apiserver.Start(t)
	api := apiFixture{etcdFixture{TB: t, dir: t.TempDir()}, server.Client(t), server.Etcd, server}
	source, err := clientv3.New(clientv3.Config{Endpoints: []string{server.Etcd}})
	check(t, err)
	defer source.Close()
	mirror := func() (revision int64) {
		for _, resource := range []string{"configmaps", "secrets", "deployments", "services/specs"} {
			prefix := "/registry/" + resource + "/shop/"
			all, err := source.Get(t.Context(), prefix, clientv3.WithPrefix())
			check(t, err)
			_, err = s.client.Delete(t.Context(), prefix, clientv3.WithPrefix())
			check(t, err)
			for _, kv := range all.Kvs {
				revision = s.put(string(kv.Key), string(kv.Value))
			}
		}
		s.waitCurrent()
		return revision
	}
	s.run(0)
	s.waitIdle()
	api.apply(shopManifest)
	before := mirror()
	api.kubectl(`patch secret db -n shop -p {"stringData":{"password":"rotated"}}`)
	api.kubectl("set image deploy/web -n shop web=web:upgraded --field-manager=kubeadm")
	api.kubectl("scale deploy/web -n shop --replicas=4")
	api.kubectl("create cm later -n shop --from-literal=a=b")
	api.kubectl("delete svc web -n shop")
	mirror()
	s.kill(0)
	s.must(exit.OK, "recover", "--revision", fmt.Sprint(before), "--accept-loss", "unknown").
		wantStderr(t, "changed Secret shop/db", "created ConfigMap shop/later", "deleted Service shop/web", "salvor undo --rewind")
	rewind := s.newestCase().Dir
	s.must(exit.OK, "cluster", "changes", "--rewind", rewind, "-n", "shop").wantStdout(t, "spec.replicas: 1 → 4")

	api.kubectl("delete cm later -n shop")
	api.kubectl("scale deploy/web -n shop --replicas=1")
	api.apply(shopManifest)
	s.configure(func(c *cluster.Config) {
		c.Kubernetes.Nodes = []cluster.Node{{Host: c.Hosts[0].Name, Kubeconfig: server.Kubeconfig, API: server.URL, APIServer: cluster.Component{StaticPod: "/m/a.yaml"},
			ControllerManager: cluster.Component{StaticPod: "/m/c.yaml"}, Scheduler: cluster.Component{StaticPod: "/m/s.yaml"}}}
	})
	s.must(exit.OK, "undo", "--rewind", rewind, "-n", "shop", "--yes", "--wait=0")
	api.wantField(shopSecret, "data password", "cm90YXRlZA==")
	api.wantField(shopDeployment, "spec replicas", "4")
	api.wantField(shopDeployment, shopImage, "web:1.4")
	api.wantField("/api/v1/namespaces/shop/configmaps/later", "data a", "b")
	api.wantField(shopService, "metadata name", "web")
}

// TestIntegrationRewoundChangesAreNotListed recovers to a point between two edits.
func TestIntegrationRewoundChangesAreNotListed(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	const key = "/registry/configmaps/shop/settings"
	write := func(replaces int64, mode string) int64 {
		value := `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"shop","name":"settings","uid":"1"},"data":{"mode":"` + mode + `"}}`
		r, err := s.client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", replaces)).Then(clientv3.OpPut(key, value)).Commit()
		check(t, err)
		s.waitCurrent()
		return r.Header.Revision
	}
	s.run(0)
	s.waitIdle()
	kept := write(write(0, "first"), "kept")
	write(kept, "rewound")
	s.must(exit.OK, "cluster", "changes", "-n", "shop").wantStdout(t, "kept → rewound")
	s.kill(0)
	s.must(exit.OK, "recover", "--revision", fmt.Sprint(kept), "--accept-loss", "unknown")
	s.run(0)
	s.waitIdle()
	s.eventually(func() error {
		out := s.must(exit.OK, "cluster", "changes", "-n", "shop").out
		if !strings.Contains(out, "first → kept") || strings.Contains(out, "rewound") {
			return fmt.Errorf("want only the edit that was kept:\n%s", out)
		}
		return nil
	})
}
