package survey

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
	"github.com/salvor-project/salvor/internal/workflow"
)

// The hosts of this test are served in this process, and never dialed.
const virtualIP = "203.0.113.100"

// surveyedNode returns what discovery finds on the nth of two kubeadm nodes, whose endpoint is virtualIP.
func surveyedNode(t *testing.T, n int, runsKubeVIP bool) func(context.Context) (any, error) {
	root, processes := t.TempDir(), t.TempDir()
	nodetest.Write(t, root+"/etc/kubernetes/manifests/etcd.yaml", fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: etcd}, spec: {containers: [{command:
  [etcd, --name=cp-%d, --data-dir=/data, "--initial-advertise-peer-urls=http://203.0.113.%[1]d:2380",
   "--initial-cluster=cp-1=http://203.0.113.1:2380,cp-2=http://203.0.113.2:2380"]}]}}`, n))
	nodetest.Write(t, root+"/etc/kubernetes/admin.conf", `clusters: [{name: kubernetes, cluster: {server: "https://`+virtualIP+`:6443"}}]`)
	nodetest.Write(t, processes+"/stat", "btime 1\n")
	if runsKubeVIP {
		nodetest.Write(t, processes+"/7/stat", "7 (kube-vip) S"+strings.Repeat(" 1", 49))
		nodetest.Write(t, processes+"/7/cmdline", "/kube-vip\x00manager\x00")
		nodetest.Write(t, processes+"/7/environ", "address="+virtualIP+"\x00")
	}
	return func(ctx context.Context) (any, error) {
		found, err := discover.Host(ctx, discover.Options{Root: root, Proc: processes, Survey: true})
		if err == nil { // all of them would have this machine's hostname
			cfg, name := &found.Config, fmt.Sprint("cp-", n)
			cfg.Hosts[0].Name, cfg.Members[0].Host, cfg.Kubernetes.Nodes[0].Host = name, name, name
		}
		return found, err
	}
}

func TestVirtualIPIsNotKeptAsSSHAddress(t *testing.T) {
	t.Setenv(sshconfig.Variable, nodetest.Write(t, t.TempDir()+"/config", "Host api\n HostName "+virtualIP+"\n"))
	const own, both = "203.0.113.1", "203.0.113.1 203.0.113.2"
	for name, x := range map[string]struct {
		given   string
		kubeVIP bool
		// atOwn is the node that answers at the first one's address.
		atOwn         int
		want, message string
	}{
		"kube-vip":               {virtualIP, true, 1, both, "is reached at " + own + " instead"},
		"SSH alias":              {"api", true, 1, both, "is reached at " + own + " instead"},
		"another floating IP":    {virtualIP, false, 1, both, "is reached at " + own + " instead"},
		"also by its own":        {virtualIP + " " + own, true, 1, both, ""},
		"own address":            {own, true, 1, both, ""},
		"own is unreachable":     {virtualIP, true, 0, "", "is a virtual IP"},
		"own is another machine": {virtualIP, true, 3, "", "is another machine"},
		"maybe a public address": {virtualIP, false, 0, virtualIP + " 203.0.113.2", "if that address can move"},
	} {
		nodes := map[string]int{virtualIP: 1, "api": 1, own: x.atOwn, "203.0.113.2": 2}
		w := &workflow.Workflow{Version: "test", Transport: func(h cluster.Host) (transport.Transport, error) {
			if nodes[h.Address] == 0 {
				return nil, errors.New("down")
			}
			return transporttest.OneMethod("survey", surveyedNode(t, nodes[h.Address], x.kubeVIP)), nil
		}}
		var r Request
		for address := range strings.FieldsSeq(x.given) {
			r.Hosts = append(r.Hosts, cluster.Host{Via: cluster.ViaSSH, Address: address, StateDir: t.TempDir()})
		}
		found, err := Cluster(t.Context(), w, r)
		var got []string
		for _, h := range found.Config.Hosts {
			got = append(got, h.Address)
		}
		if said := fmt.Sprint(found.Warnings, err); strings.Join(got, " ") != x.want || !strings.Contains(said, x.message) {
			t.Errorf("%s: got %q and %s, want %q and %q", name, got, said, x.want, x.message)
		}
	}
}
