package protect

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
)

func testPod(t *testing.T) Pod {
	fresh(t) // for its environment
	recipient, err := backup.NewIdentity(filepath.Join(t.TempDir(), "key"), time.Now())
	must(t, err)
	return Pod{Seed: strings.Repeat("x", 32), Request: Request{Targets: []string{"s3://bucket?endpoint=http://127.0.0.1:1"}, Recipients: []string{recipient}, Webhook: hook}}
}

// seenFrom returns the cluster as the pod on the i-th node sees it. That node's hostname is not its
// member's name, and its API server is on another network.
func seenFrom(t *testing.T, i int) cluster.Config {
	var others []discover.RemoteMember
	for _, m := range slices.Delete(discovered().Members, i, i+1) {
		others = append(others, discover.RemoteMember{Name: m.Name, PeerURLs: m.PeerURLs})
	}
	own := discovered().Members[i]
	own.Host, own.Run = own.Name+".example", cluster.Supervisor{StaticPod: "/manifests/etcd.yaml"}
	node := cluster.Node{Host: own.Host, API: "https://198.51.100.1:6443", Kubeconfig: "/admin.conf", APIServer: cluster.Component{StaticPod: "/manifests/api.yaml"}}
	cfg, err := withAssumedHosts(discover.Found{Members: make([]discover.FoundMember, 1), Config: cluster.Config{
		Hosts: []cluster.Host{{Name: own.Host}}, Members: []cluster.Member{own}, Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{node}},
	}}, others, "prod")
	must(t, err)
	return cfg
}

func TestPodsAgree(t *testing.T) {
	pod := testPod(t)
	var first []any
	for i := range 3 {
		files, err := pod.files(seenFrom(t, i))
		must(t, err)
		keys, last := files[:len(files)-1], files[len(files)-1]
		cfg, err := config.Parse(last.Path, last.Data)
		must(t, err)
		for j, h := range cfg.Hosts {
			if h.Name != fmt.Sprint("cp-", j+1) || h.Agent != fmt.Sprintf("192.0.2.%d:9380", j+1) || (h.Via == cluster.ViaLocal) != (i == j) {
				t.Errorf("pod %d has host %d as %+v, want the members' names and order", i, j, h)
			}
		}
		if len(cfg.Hosts) != 3 || cfg.Vault.Recipients[0] != pod.Recipients[0] || cfg.Vault.Log.Every == 0 || cfg.Watch.Every == 0 {
			t.Errorf("got %s\nwant three hosts, the recipient, log shipping and the watch", last.Data)
		}
		shared := []any{keys, cfg.Vault, cfg.Members}
		if first == nil {
			first = shared
		}
		if diff := cmp.Diff(first, shared); diff != "" {
			t.Errorf("pod %d differs from the first:\n%s", i, diff)
		}
	}
}

func TestPodRefusals(t *testing.T) {
	for want, change := range map[string]func(*Pod){
		"seed":           func(p *Pod) { p.Seed = "short" },
		"recipient":      func(p *Pod) { p.Recipients = nil },
		"salvor protect": func(p *Pod) { p.Targets = []string{"/mnt/backup"} },
	} {
		pod := testPod(t)
		change(&pod)
		if _, err := pod.files(seenFrom(t, 0)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	external := discover.Found{Config: cluster.Config{Members: discovered().Members[:1]}}
	if err := checkPodNode(external); err == nil || !strings.Contains(err.Error(), "salvor protect") {
		t.Errorf("etcd under systemd: got %v, want a pointer to salvor protect", err)
	}
}
