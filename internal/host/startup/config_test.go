package startup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestJoinByConfigurationFile covers an etcd with a configuration file, which makes it ignore its flags.
func TestJoinByConfigurationFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	conf := filepath.Join(dir, "etcd.yaml")
	if err := os.WriteFile(conf, []byte("name: a\ninitial-cluster: old\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := cluster.Member{Name: "a", DataDir: filepath.Join(dir, "data")}
	m.Run.Process = &cluster.Process{Command: []string{"/usr/bin/etcd", "--config-file=etcd.yaml"}, Dir: dir,
		Env: []string{"ETCD_INITIAL_CLUSTER=old", "A=B"}}
	j, err := OfProcess(*m.Run.Process).Join("a=http://x", m.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	if want := "initial-cluster: a=http://x\ninitial-cluster-state: existing\nname: a\n"; string(j.Config) != want {
		t.Errorf("file %q, want %q", j.Config, want)
	}
	p := j.Process(*m.Run.Process)
	if diff := cmp.Diff([]string{"/usr/bin/etcd", "--config-file=etcd.yaml", "--config-file", j.File}, p.Command); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"A=B"}, p.Env); diff != "" {
		t.Error(diff)
	}
}
