package readdress_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/readdress"
)

func TestK3sSettings(t *testing.T) {
	const (
		unit, env, config = "/etc/systemd/system/k3s.service", "/etc/systemd/system/k3s.service.env", "/etc/rancher/k3s/config.yaml"
		cache, kubelet    = "/d/agent/etc/k3s-agent-load-balancer.json", "/d/agent/client-kubelet.crt"
		command           = "[Service]\nEnvironmentFile=-" + env + "\nExecStart=/bin/k3s -d /d "
	)
	ca, err := pki.NewAuthority("ca", time.Now())
	must(t, err)
	issue := func(name string) string {
		p, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: name, Hosts: []string{"old", "10.0.0.1"}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)})
		must(t, err)
		return string(p.Cert)
	}
	type files = map[string]string
	for name, c := range map[string]struct {
		move          string
		before, after files
		restart       bool
	}{
		"own address":          {"10.0.0.1=10.0.1.1", files{unit: command + "server -i 10.0.0.1"}, files{unit: command + "server -i 10.0.1.1"}, true},
		"nothing left to edit": {"10.0.0.1=10.0.1.1", files{config: "node-ip: 10.0.1.1"}, nil, true},
		"another server":       {"10.0.0.2=10.0.1.2", files{config: "server: https://10.0.0.2:6443"}, files{config: "server: https://10.0.1.2:6443"}, false},
		"DNS name": {"old=new", files{config: "node-name: old\ntls-san: [old, old.example]\nlog: /old/log"},
			files{config: "node-name: old\ntls-san: [new, old.example]\nlog: /old/log"}, true},
		"agent": {"10.0.0.1=10.0.1.1", files{unit: command + "agent", env: "K3S_URL=https://10.0.0.1:6443", cache: `["10.0.0.1:6443"]`},
			files{env: "K3S_URL=https://10.0.1.1:6443", cache: `["10.0.1.1:6443"]`}, false},
		"new hostname":                   {"", files{kubelet: issue("system:node:first-name"), env: "A=b"}, files{env: "A=b\nK3S_NODE_NAME=first-name\n"}, false},
		"new hostname, only config.yaml": {"", files{kubelet: issue("system:node:first-name"), config: "a: b\n"}, files{config: "a: b\nnode-name: \"first-name\"\n"}, false},
	} {
		h := readdress.Host{Name: "first-name", Root: t.TempDir()}
		h.Config.Kubernetes.Nodes = []cluster.Node{{Host: h.Name, Distribution: cluster.K3s, Kubelet: "k3s"}}
		h.Config.Moves, err = cluster.ParseMoves(strings.Fields(c.move))
		must(t, err)
		observe := func(written files) (cluster.AddressFacts, files) {
			for path, text := range written {
				must(t, os.MkdirAll(filepath.Dir(h.Root+path), 0o700))
				must(t, os.WriteFile(h.Root+path, []byte(text), 0o600))
			}
			facts, changes, err := h.Observe(t.Context())
			must(t, err)
			out := files{}
			for _, change := range changes {
				out[strings.TrimPrefix(change.Path, h.Root)] = string(change.Data)
			}
			return facts, out
		}
		all := files{unit: command + "server", kubelet: issue("system:node:other"), "/d/server/tls/serving-kube-apiserver.crt": issue("api")}
		maps.Copy(all, c.before)
		facts, got := observe(all)
		if diff := cmp.Diff(c.after, got, cmpopts.EquateEmpty()); diff != "" || facts.NeedsRestart != c.restart || len(facts.Outdated) == 0 {
			t.Errorf("%s: got %+v, want a restart: %t; files (-want +got):\n%s", name, facts, c.restart, diff)
		}
		if _, again := observe(got); len(again) > 0 {
			t.Errorf("%s: changed twice: %q", name, again)
		}
	}
}
