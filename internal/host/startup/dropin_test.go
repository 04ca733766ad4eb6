package startup

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

func TestDropIn(t *testing.T) {
	drop := func(command string) (string, string) {
		t.Helper()
		g, err := OfUnit(node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.service"), "[Service]\nExecStart="+command+"\n")})
		if err != nil {
			t.Fatal(err)
		}
		j, err := g.Join("a=http://x,b=http://y", "/var/lib/etcd")
		if err != nil || j.File != "" {
			t.Fatal(j.File, err)
		}
		return j.DropIn("/run/d")
	}
	conf, env := drop("/usr/bin/etcd --name=a --initial-cluster=a=http://old --initial-cluster-state new --x=50%%")
	want := `[Service]
EnvironmentFile=/run/d/90-salvor.env
ExecStart=
ExecStart="/usr/bin/etcd" "--name=a" "--x=50%%" "--initial-cluster" "a=http://x,b=http://y" "--initial-cluster-state" "existing"
`
	if diff := cmp.Diff(want, conf); diff != "" {
		t.Error(diff)
	}
	if env != "" {
		t.Errorf("environment file = %q, want it empty because etcd rejects a variable together with its flag", env)
	}
	conf, env = drop("/usr/bin/etcd --name=a")
	if conf != "[Service]\nEnvironmentFile=/run/d/90-salvor.env\n" || env != "ETCD_INITIAL_CLUSTER=a=http://x,b=http://y\nETCD_INITIAL_CLUSTER_STATE=existing\n" {
		t.Errorf("without flags: %q, %q", conf, env)
	}
}
