package discover

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/wait"
)

func TestSingleControlPlaneBehindALoadBalancer(t *testing.T) {
	dir, procs, ports := t.TempDir(), newTable(t), freePorts(t, 2)
	client, peer := "http://127.0.0.1:"+ports[0], "http://127.0.0.1:"+ports[1]
	args := []string{"--data-dir=" + dir + "/data", "--listen-client-urls=" + client, "--advertise-client-urls=" + client, "--backend-batch-limit=1",
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=default=" + peer}
	root := t.TempDir()
	write(t, root+"/etc/kubernetes/admin.conf", `clusters: [{cluster: {server: "https://lb.invalid"}}]`)
	write(t, root+"/etc/kubernetes/manifests/etcd.yaml",
		`{apiVersion: v1, kind: Pod, metadata: {name: etcd}, spec: {containers: [{command: [etcd, "`+strings.Join(args, `", "`)+`"]}]}}`)
	process := procs.start(dir+"/log", dir, nil, append([]string{etcdBinary(t)}, args...)...)
	c, err := etcd.Dial(t.Context(), []string{client}, cluster.TLS{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	put := func(name, label string) {
		node := fmt.Sprintf(`{"apiVersion":"v1","kind":"Node","metadata":{"name":%q,"labels":{%q:""}}}`, name, label)
		wait.For(t, "etcd to store a node", func() bool { return c.Put(t.Context(), nodeKeys+name, node) == nil })
	}
	check := func(what string, want bool) {
		found, err := Host(t.Context(), Options{Root: root, Proc: procs.path, Survey: true})
		if found, err = Merge([]Surveyed{{Found: found, Err: err}}, ""); err != nil || found.LikelyLacksMembers() != want {
			t.Errorf("%s: lacks members: %v, %v; want %v", what, found.LikelyLacksMembers(), err, want)
		}
	}
	const role = "node-role.kubernetes.io/control-plane"
	me := strings.ToLower(hostname(t))
	put(me, "none")
	check("an empty cluster with which the kubelet has registered", true)
	put(me, role)
	put("other", role)
	check("two control plane nodes", true)
	put("other", "none")
	check("one control plane node", false)
	kill(t, process)
	check("one stopped control plane node", false)
}
