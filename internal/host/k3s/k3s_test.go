package k3s

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

const unitPath = "/etc/systemd/system/k3s.service"

// load reads a unit in the form that k3s's installer writes, with further files as a txtar.
func load(t *testing.T, args, files string) (Settings, error) {
	t.Helper()
	root := t.TempDir()
	unit := "-- " + unitPath[1:] + " --\n[Service]\nEnvironmentFile=-/etc/default/%N\nExecStart=/usr/local/bin/k3s \\\n    server \\\n\t" + args + " \\\n"
	if err := txtar.Write(txtar.Parse([]byte(unit+files)), root); err != nil {
		t.Fatal(err)
	}
	return OfMember(root, cluster.Member{Run: cluster.Supervisor{Systemd: "k3s"}})
}

func TestPrecedenceAndSources(t *testing.T) {
	s, err := load(t, "'--cluster-reset' '-d' '/data' '--tls-san=flag' '--etcd-arg' '--quota-backend-bytes=9' --with-node-id", `-- etc/default/k3s --
K3S_URL='https://lb:6443'
K3S_NODE_NAME=from-env
-- etc/rancher/k3s/config.yaml --
node-name: Edge
data-dir: /overridden
tls-san: [replaced]
node-ip: fd00::1,192.0.2.1
secrets-encryption: yes
-- etc/rancher/k3s/config.yaml.d/10.yml --
tls-san: a,lb
-- etc/rancher/k3s/config.yaml.d/50-rancher.yaml --
{"tls-san+": ["b"], "https-listen-port": 7443}
-- etc/rancher/k3s/config.yaml.d/90.yaml.bak --
node-name: ignored
-- etc/rancher/node/id --
0a1b2c3d
`)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range [][2]any{
		{s.Get("server"), Setting{"server", "https://lb:6443", "/etc/default/k3s", FromEnvironment}},
		{s.Get("node-name"), Setting{"node-name", "Edge", DefaultConfigFile, FromConfig}},
		{s.Get("cluster-reset"), Setting{"cluster-reset", "true", unitPath, FromFlag}},
		{s.Values("tls-san"), []string{"a,lb", "b", "flag"}},
		{s.Args("etcd-arg"), map[string]string{"quota-backend-bytes": "9"}},
		{s.Bool("secrets-encryption"), true},
		{s.NodeName(), "edge-0a1b2c3d"},
		{s.API(s.Address()), "https://[fd00::1]:7443"},
		{s.LoadBalancer(), "https://lb:6443"},
		{s.SnapshotDir(), "/data/server/db/snapshots"},
		{s.Paths(), PathsOf(cluster.Member{DataDir: "/data/server/db/etcd"})},
		{s.ManagedBy(), "Rancher"},
	} {
		if d := cmp.Diff(c[1], c[0]); d != "" {
			t.Errorf("value %d (-want +got):\n%s", i, d)
		}
	}
}

func TestTokens(t *testing.T) {
	s, err := load(t, "-d /d --token overridden --token-file /t", "-- t --\nsecret1\n-- d/server/token --\nK10a::server:secret2\n-- d/server/cred/passwd --\nx,node,node,k3s:agent\nsecret3,server,server,k3s:server\n")
	want := []Token{{"secret1", "/t", true}, {"K10a::server:secret2", "/d/server/token", false}, {"secret3", "/d/server/cred/passwd", false}}
	if d := cmp.Diff(want, s.Tokens()); err != nil || d != "" {
		t.Errorf("error %v, -want +got:\n%s", err, d)
	}
	if text := fmt.Sprintf("%+v", s.Tokens()); strings.Contains(text, "secret") {
		t.Errorf("printed %s, want no token", text)
	}
}

func TestDatastore(t *testing.T) {
	for _, c := range []struct {
		args, file string
		want       cluster.Datastore
	}{
		{"", "etcd/name", cluster.DatastoreSQLite},
		{"--cluster-init=false", "state.db", cluster.DatastoreSQLite},
		{"--cluster-init", "state.db", cluster.DatastoreEtcd},
		{"-s https://a:6443 -t x", "etcd/name", cluster.DatastoreEtcd},
		{"--cluster-init --datastore-endpoint postgres://db", "etcd/name", cluster.DatastoreExternal},
		{"--datastore-endpoint postgres://db", "etcd/member/wal/0.wal", cluster.DatastoreEtcd},
	} {
		if s, err := load(t, "-d /d "+c.args, "-- d/server/db/"+c.file+" --\n"); err != nil || s.Datastore() != c.want {
			t.Errorf("%q with %s: got %s, %v, want %s", c.args, c.file, s.Datastore(), err, c.want)
		}
	}
}

func TestErrorsNameTheFileButNoValue(t *testing.T) {
	for _, text := range []string{"token: *secret", "secret", "token: 'secret"} {
		s, err := load(t, "-c /c --node-name n", "-- c --\n"+text)
		if err == nil || !strings.HasPrefix(err.Error(), "/c ") || strings.Contains(err.Error(), "secret") || s.NodeName() != "n" {
			t.Errorf("%q: got %v and the name %q, want an error about /c and the name n", text, err, s.NodeName())
		}
	}
	if _, err := Load(t.TempDir(), "k3s"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a unit: got %v, want %v", err, fs.ErrNotExist)
	}
}

func TestRoleOf(t *testing.T) {
	for command, want := range map[string]Role{
		"/opt/k3s-arm64|--debug|server": Server, "/bin/sh|-c|exec k3s agent $ARGS": Agent, "nice|k3s|agent": Agent,
		"k3s|etcd-snapshot|save": "", "rke2|server": "", "k3s|kubectl|logs|server": "", "tar|-C|/var/lib/rancher/k3s|server": "",
	} {
		if got := RoleOf(strings.Split(command, "|")); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

func TestDefaultRoute(t *testing.T) {
	zero := strings.Repeat("0", 32)
	ipv6 := zero + " 00 " + zero + " 00 " + zero + " 00000400 00000001 00000000 00000003 "
	for line, want := range map[string]string{
		"eth0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0": "eth0",
		"cni0\t00002A0A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0": "",
		ipv6 + "eth1": "eth1", ipv6 + "lo": "",
	} {
		if got, ipv4 := defaultRoute(line); got != want || ipv4 != (want == "eth0") {
			t.Errorf("%q: got %q (IPv4: %v), want %q", line, got, ipv4, want)
		}
	}
}

func FuzzSettings(f *testing.F) {
	f.Add("k3s server -t x --cluster-init", "a: &x [1, ~]\na+: *x\n? [k]\n: v\n")
	f.Add("sh -c", "p,server\n\"")
	f.Fuzz(func(t *testing.T, command, text string) {
		var s Settings
		if err := s.applyConfig("file", []byte(text)); err != nil && len(s.all) > 0 {
			t.Errorf("got %d settings from an invalid file, want none", len(s.all))
		}
		_, _, args := split(strings.Fields(command), nil)
		flags := parseFlags(args, "unit")
		s.all = append(s.all, flags...)
		for _, flag := range flags {
			if got := s.Get(flag.Name); got.Origin != FromFlag {
				t.Errorf("got %+v, want the flag to take precedence", got)
			}
		}
		serverPassword(text)
		defaultRoute(text)
	})
}
