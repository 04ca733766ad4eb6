package survey

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

func peerURL(n int) string { return fmt.Sprintf("http://cp-%d.invalid:2380", n) }

// wipedNode writes the files of kubeadm's nth node, whose manifest lists the nodes from first to n.
func wipedNode(t *testing.T, first, n int) string {
	var members []string
	for i := first; i <= n; i++ {
		members = append(members, fmt.Sprintf("cp-%d=%s", i, peerURL(i)))
	}
	root := t.TempDir()
	nodetest.Write(t, root+"/etc/kubernetes/manifests/etcd.yaml", fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: etcd}, spec: {containers: [{command:
  [etcd, --name=cp-%d, --data-dir=/data, "--initial-advertise-peer-urls=%s", "--initial-cluster=%s"]}]}}`, n, peerURL(n), strings.Join(members, ",")))
	nodetest.Write(t, root+"/etc/kubernetes/admin.conf", `clusters: [{name: kubernetes, cluster: {server: "https://lb.invalid"}}]`)
	return root
}

// serving returns a workflow whose hosts are the given directories, by address. All others are down.
func serving(t *testing.T, roots map[string]string) *workflow.Workflow {
	noProcesses := filepath.Dir(nodetest.Write(t, t.TempDir()+"/stat", "btime 1\n"))
	return &workflow.Workflow{Version: "test", Transport: func(h cluster.Host) (transport.Transport, error) {
		if roots[h.Address] == "" {
			return nil, errors.New("down")
		}
		return transporttest.OneMethod("survey", func(ctx context.Context) (any, error) {
			return discover.Host(ctx, discover.Options{Root: roots[h.Address], Proc: noProcesses, Survey: true})
		}), nil
	}}
}

func TestMembersWithoutDataDirs(t *testing.T) {
	// The entry for cp-2 leads to a node of another cluster.
	t.Setenv(sshconfig.Variable, nodetest.Write(t, t.TempDir()+"/config", "Host cp-2\n HostName cp-9.invalid\n"))
	ours := catalog.Manifest{Cluster: catalog.Cluster{Name: "prod"}}
	for i := 1; i <= 3; i++ {
		ours.Members = append(ours.Members, catalog.Member{Name: fmt.Sprint("cp-", i), PeerURLs: []string{peerURL(i)}})
	}
	alone := catalog.Manifest{Cluster: ours.Cluster, Members: ours.Members[:1]}
	for name, x := range map[string]struct {
		start, log, down string
		backups          Backups
		members          int
	}{
		"first node":   {start: "cp-1", members: 1},
		"second node":  {start: "cp-2", members: 2},
		"last node":    {start: "cp-3", members: 3},
		"peer down":    {start: "cp-3", down: "cp-2.invalid", members: 3},
		"log":          {start: "cp-1", log: fmt.Sprintf(`"remote-peer-urls":[%q] "remote-peer-urls":[%q]`, peerURL(3), peerURL(9)), members: 3},
		"empty backup": {start: "cp-1", backups: Backups{alone, ours}, members: 3},
		"backup":       {start: "cp-1", backups: Backups{{Cluster: catalog.Cluster{Name: "other"}}, ours}, members: 3},
	} {
		roots := map[string]string{"cp-1.invalid": wipedNode(t, 1, 1), "cp-2.invalid": wipedNode(t, 1, 2), "cp-3.invalid": wipedNode(t, 1, 3),
			"cp-9.invalid": wipedNode(t, 9, 9), "cp-2": wipedNode(t, 9, 9)}
		nodetest.Write(t, roots["cp-1.invalid"]+"/var/log/pods/kube-system_etcd-cp-1_0/etcd/0.log", x.log)
		delete(roots, x.down)
		w := serving(t, roots)
		found, err := Cluster(t.Context(), w, Request{Hosts: []cluster.Host{{Via: cluster.ViaSSH, Address: x.start + ".invalid", StateDir: t.TempDir()}}, Backups: x.backups})
		if _, foreign := found.Config.Member("cp-9"); err != nil || foreign || len(found.Members) != x.members || found.LikelyLacksMembers() != (x.members < 3) {
			t.Errorf("%s: got %+v, %v, incomplete: %v; want %d members", name, found.Members, err, found.LikelyLacksMembers(), x.members)
		}
		warned := strings.Contains(fmt.Sprint(found.Warnings), "pass each with --host")
		if fromBackup := x.backups != nil; warned == (name == "backup") || (found.Config.Cluster == "prod") != fromBackup {
			t.Errorf("%s: got the name %q and warnings %q, want either the backup's name or advice on --host", name, found.Config.Cluster, found.Warnings)
		}
	}
}

func TestNameFromBackups(t *testing.T) {
	at := func(name string, n int) catalog.Manifest {
		return catalog.Manifest{Cluster: catalog.Cluster{Name: name}, Members: []catalog.Member{{PeerURLs: []string{peerURL(n)}}}}
	}
	urls, twins := []string{peerURL(1)}, Backups{at("a", 1), at("b", 1)}
	if _, name, err := (Backups{at("a", 9)}).of(urls, ""); name != "" || err != nil {
		t.Errorf("backups of other hosts: got %q, %v, want no name", name, err)
	}
	if _, name, err := twins.of(urls, ""); err == nil {
		t.Errorf("two clusters with the same addresses: got %q, want an error", name)
	}
	if own, _, err := twins.of(urls, "b"); err != nil || len(own) != 1 || own[0].Cluster.Name != "b" {
		t.Errorf("with a name: got %+v, %v, want the backup of b", own, err)
	}
}

func TestAddressReusedByOtherCluster(t *testing.T) {
	t.Setenv(sshconfig.Variable, nodetest.Write(t, t.TempDir()+"/config", ""))
	w := &workflow.Workflow{Version: "test", Transport: func(h cluster.Host) (transport.Transport, error) {
		peer := peerURL(9)
		if h.Address == "cp-1.invalid" {
			peer = peerURL(2)
		}
		cfg := cluster.Config{Hosts: []cluster.Host{h}, Members: []cluster.Member{{PeerURLs: []string{"http://" + h.Address + ":2380"}}}}
		return transporttest.OneMethod("survey", func(context.Context) (any, error) {
			return discover.Found{Config: cfg, Members: []discover.FoundMember{{}}, Listed: true, Strangers: []discover.RemoteMember{{PeerURLs: []string{peer}}}}, nil
		}), nil
	}}
	found, err := Cluster(t.Context(), w, Request{Hosts: []cluster.Host{{Via: cluster.ViaSSH, Address: "cp-1.invalid", StateDir: t.TempDir()}}})
	if err != nil || len(found.Config.Hosts) != 1 || len(found.Questions) != 1 {
		t.Errorf("got %+v, %q, %v; want only cp-1, and a question about cp-2", found.Config.Hosts, found.Questions, err)
	}
}
