package unlisted

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
	"github.com/salvor-project/salvor/internal/workflow/login"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

const api = "https://127.0.0.1:6443"

func newCA(t *testing.T) string {
	ca, err := pki.NewAuthority("kubernetes", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return nodetest.Write(t, t.TempDir()+"/ca.crt", string(ca.Certificate()))
}

// machine returns an in-process host with a kubelet's files.
func machine(t *testing.T, name, server, ca string) transport.Transport {
	root := t.TempDir()
	nodetest.Write(t, root+"/var/lib/kubelet/kubeadm-flags.env", `KUBELET_KUBEADM_ARGS="--hostname-override=`+name+`"`)
	nodetest.Write(t, root+"/etc/kubernetes/kubelet.conf", fmt.Sprintf(`current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
users: [{name: u, user: {}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority: %q}}]`, server, ca))
	return transporttest.OneMethod("kubelet", func(context.Context) (any, error) { return discover.ReadKubelet(root) })
}

// newSearch returns a search in a cluster with the control plane node cp.
func newSearch(t *testing.T, ca string, dial func(cluster.Host) (transport.Transport, error)) WorkerSearch {
	t.Setenv(sshconfig.Variable, "none")
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "cp", Via: cluster.ViaSSH, Address: "ops@cp", StateDir: t.TempDir()}}}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "cp", API: api, APIServer: cluster.Component{Systemd: "api"}}}
	fleet, err := rpc.NewFleet(cfg, "test", func(cluster.Host) (transport.Transport, error) { return machine(t, "cp", api, ca), nil })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { fleet.Close() })
	return WorkerSearch{Fleet: fleet, Case: "c", Facts: cluster.Facts{Hosts: []cluster.HostFacts{{Name: "cp", Reached: cluster.Is(cluster.HostInfo{})}}},
		Dialer: &login.Dialer{Version: "test", Transport: dial}}
}

func stored(name, address string, age time.Duration) cluster.StoredNode {
	return cluster.StoredNode{Name: name, Address: address, Renewed: time.Now().Add(-age)}
}

func TestOnlyOwnWorkersAreUsed(t *testing.T) {
	ca := newCA(t)
	cp, w := stored("cp", "127.0.0.1", 0), stored("w", "127.0.0.1", 0)
	for name, x := range map[string]struct {
		cp, w   cluster.StoredNode
		machine transport.Transport // nil if nothing may be dialed
		warning string
	}{
		"own":                 {cp, w, machine(t, "w", api, ca), ""},
		"rehearsal":           {stored("cp", "127.0.0.9", 0), w, nil, ""},
		"standby":             {stored("primary", "127.0.0.1", 0), w, nil, ""},
		"rehearsal that ran":  {cp, stored("w", "127.0.0.1", time.Hour), nil, "not reporting"},
		"no address":          {cp, stored("w", "", 0), nil, "no usable"},
		"other name":          {cp, w, machine(t, "x", api, ca), "another machine"},
		"other address":       {cp, stored("w", "127.0.0.9", 0), machine(t, "w", api, ca), "another machine"},
		"other CA":            {cp, w, machine(t, "w", api, newCA(t)), "another CA"},
		"other control plane": {cp, w, machine(t, "w", "https://prod.invalid", ca), "prod.invalid"},
	} {
		found := newSearch(t, ca, func(h cluster.Host) (transport.Transport, error) {
			if x.machine == nil || h.Address != "ops@"+x.w.Address {
				t.Errorf("%s: dialed %s", name, h.Address)
				return nil, errors.New("unexpected")
			}
			return x.machine, nil
		}).Connect(t.Context(), []cluster.StoredNode{x.cp, x.w})
		got := strings.Join(i18n.Strings(found.Warnings()), "")
		if (len(found.Hosts) == 1) != (name == "own") || (got == "") != (x.warning == "") || !strings.Contains(got, x.warning) {
			t.Errorf("%s: got %v and the warning %q, want %q", name, found.Nodes, got, x.warning)
		}
		found.Drop(nil)
	}
}

func TestSearchEndsIfNoWorkerAnswers(t *testing.T) {
	nodes, dialed := []cluster.StoredNode{stored("cp", "127.0.0.1", 0)}, 0
	for i := range 500 {
		nodes = append(nodes, stored(fmt.Sprint("w", i), "127.0.0.1", 0))
	}
	found := newSearch(t, newCA(t), func(cluster.Host) (transport.Transport, error) {
		dialed++
		return nil, context.DeadlineExceeded
	}).Connect(t.Context(), nodes)
	if w := found.Warnings(); dialed < parallel || dialed > 2*parallel || len(w) != 1 || !strings.Contains(w[0].String(), "500 workers") {
		t.Errorf("dialed %d workers with the warnings %v, want one or two rounds and one warning", dialed, w)
	}
}

func TestNodesAreReadFromEverySource(t *testing.T) {
	w := objectstest.New(t)
	m := w.Config.Members[0]
	fleet, err := w.Fleet(w.Config)
	if err != nil {
		t.Fatal(err)
	}
	defer fleet.Close()
	for _, source := range []discover.NodeSource{{DB: w.Snapshot()}, {Member: m.Name, Live: true}, {Member: m.Name, DB: m.DB()}} {
		got, err := fleet.Hosts()[0].StoredNodes(t.Context(), w.Config, source)
		if err != nil || len(got) != 1 || got[0].Name != "n1" || !got[0].Renewed.Equal(objectstest.Renewed()) {
			t.Errorf("%+v: got %v, %v, want n1 with its lease", source, got, err)
		}
	}
}
