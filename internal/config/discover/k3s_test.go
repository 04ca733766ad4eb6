package discover

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
)

func k3sUnit(name, args string) string {
	return "-- etc/systemd/system/" + name + ".service --\n[Service]\nExecStart=/usr/local/bin/k3s " + args + "\n"
}

func TestDiscoverCustomK3sServer(t *testing.T) {
	// The other unit and the kubelet's file are leftovers. Only etcd's last configuration has the address.
	root := unpack(t, k3sUnit("k3s", "server")+k3sUnit("k3s-edge", "server -d /d --node-name Edge --cluster-init -t secret --etcd-snapshot-dir /snap")+
		"-- d/server/db/etcd/config --\nadvertise-client-urls: https://[fd00::1]:2379\n-- var/lib/kubelet/config.yaml --\n")
	procs := t.TempDir()
	entry(t, procs, "self", "0::/", "mnt:[1]", "/salvor")
	entry(t, procs, "77", "0::/system.slice/k3s-edge.service", "mnt:[1]", "/usr/local/bin/k3s server", "", "")
	found, err := Host(t.Context(), Options{Root: root, Proc: procs})
	if err = errors.Join(err, config.Validate(found.Config)); err != nil || len(found.Questions)+len(found.Warnings) > 0 {
		t.Fatalf("got %v, %q, %q, want no complaints", err, found.Questions, found.Warnings)
	}
	cfg, m := found.Config, found.Config.Members[0]
	got := []any{found.Layout, found.Members[0].PID, m.Name, m.DataDir, m.PeerURLs[0], cfg.Client.Key, cfg.Snapshots[0].Path, cfg.Kubernetes.Nodes[0]}
	want := []any{"k3s", 77, "edge", "/d/server/db/etcd", "https://[fd00::1]:2380", "/d/server/tls/etcd/client.key", "/snap", cluster.Node{
		Host: hostname(t), Name: "edge", Distribution: cluster.K3s, Kubelet: "k3s-edge.service", CRI: "/run/k3s/containerd/containerd.sock",
		Kubeconfig: "/etc/rancher/k3s/k3s.yaml", API: "https://[fd00::1]:6443", APIServer: cluster.Component{Systemd: "k3s-edge.service"},
	}}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	if text := fmt.Sprintf("%+v", found); strings.Contains(text, "secret") {
		t.Errorf("got %s, want no token", text)
	}
}

func TestUnsupportedK3sIsNamed(t *testing.T) {
	for want, files := range map[string]string{
		"add `cluster-init: true`":   k3sUnit("k3s", "server -d /d") + "-- d/server/db/state.db --\n-- d/server/db/etcd/name --\n",
		"external datastore":         k3sUnit("k3s", "server --datastore-endpoint postgres://u:secret@db"),
		"disable-etcd (set in /c)":   k3sUnit("k3s", "server -c /c") + "-- c --\ndisable-etcd: true\n",
		"disable-apiserver":          k3sUnit("k3s", "server --cluster-init --disable-apiserver"),
		"rootless (set in /etc/syst": k3sUnit("k3s", "server --rootless"),
		"etcd-arg wal-dir":           k3sUnit("k3s", "server --cluster-init --etcd-arg wal-dir=/w"),
		"OpenRC":                     "-- etc/init.d/k3s --\n",
	} {
		_, err := Host(t.Context(), Options{Root: unpack(t, files), Proc: newTable(t).path})
		if !errors.As(err, new(UnsupportedError)) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want a refusal with %q and no password", err, want)
		}
	}
}

func TestRetiredK3sIsIgnored(t *testing.T) {
	root := unpack(t, kubespray+k3sUnit("k3s", "server --cluster-init --node-ip 192.0.2.1"))
	found, err := Host(t.Context(), Options{Root: root, Proc: newTable(t).path})
	if err != nil || found.Layout != "kubespray" || found.Config.Embedded() || !strings.Contains(fmt.Sprint(found.Warnings), "k3s.service is stopped and disabled") {
		t.Errorf("got %+v, %v, want kubespray's member and a warning", found, err)
	}
}
