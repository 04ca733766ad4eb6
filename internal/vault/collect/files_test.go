package collect

import (
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestBundleHasADisabledManifestAtItsOwnPath(t *testing.T) {
	dir := t.TempDir() + "/manifests"
	if err := errors.Join(os.Mkdir(dir, 0o700), os.Mkdir(dir+".salvor", 0o700), os.WriteFile(dir+".salvor/etcd.yaml", []byte("kind: Pod"), 0o600)); err != nil {
		t.Fatal(err)
	}
	path := dir + "/etcd.yaml"
	got := Bundle(cluster.Config{Members: []cluster.Member{{Host: "h", Run: cluster.Supervisor{StaticPod: path}}}}, "h")
	has := slices.ContainsFunc(got.Files, func(f bundle.File) bool { return f.Path == path })
	if !has || slices.ContainsFunc(got.Missing, func(n bundle.Note) bool { return n.Args["path"] == path }) {
		t.Errorf("want %s in the bundle; missing: %v", path, got.Missing)
	}
}

func TestSimulatedHostOmitsTheMachinesFiles(t *testing.T) {
	for via, want := range map[cluster.Transport]bool{cluster.ViaChild: false, cluster.ViaLocal: true} {
		cfg := cluster.Config{Hosts: []cluster.Host{{Name: "h", Via: via}}, Backup: &cluster.Backup{Absent: []string{"/etc/kubernetes"}}}
		if got := len(Bundle(cfg, "h").Files) > 0; got != want { // every machine has /etc/hosts
			t.Errorf("via %s: collected the machine's files: %t, want %t", via, got, want)
		}
	}
}
