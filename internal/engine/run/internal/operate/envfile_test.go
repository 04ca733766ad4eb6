package operate

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/host/startup"
)

// Only the two initial cluster lines change, and the old file is kept.
func TestEditKubesprayEnvFile(t *testing.T) {
	const was = "# Environment file for etcd v3.5.21\nETCD_DATA_DIR=/var/lib/etcd\nETCD_INITIAL_CLUSTER_STATE=new\nETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd\n\n" +
		"ETCD_INITIAL_CLUSTER=\"etcd1=https://10.0.0.1:2380\"\nETCD_NAME=etcd1\n"
	const want = "# Environment file for etcd v3.5.21\nETCD_DATA_DIR=/var/lib/etcd\nETCD_INITIAL_CLUSTER_STATE=existing\nETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd\n\n" +
		"ETCD_INITIAL_CLUSTER=\"etcd1=https://10.0.0.1:2380,etcd2=https://10.0.0.2:2380\"\nETCD_NAME=etcd1\n"
	dir := t.TempDir()
	path, link := filepath.Join(dir, "etcd.env"), filepath.Join(dir, "link")
	if err := os.WriteFile(path, []byte(was), 0o640); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	join := func(text string) string {
		return startup.JoinEnvFile(text, "etcd1=https://10.0.0.1:2380,etcd2=https://10.0.0.2:2380")
	}
	for _, first := range []bool{true, false} {
		if changed, err := editFile(link, "case-1", join); changed != first || err != nil {
			t.Fatalf("changed %v, want %v (%v)", changed, first, err)
		}
		b, err := os.ReadFile(path)
		if err != nil || string(b) != want {
			t.Fatalf("unexpected content (%v):\n%s", err, b)
		}
	}
	if b, err := os.ReadFile(path + ".salvor-case-1"); err != nil || string(b) != was {
		t.Errorf("the old file is not kept: %v", err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("got mode %v, %v; want 0640", info.Mode(), err)
	}
	if list, err := os.ReadDir(dir); err != nil || len(list) != 3 {
		t.Errorf("left behind: %v, %v", list, err)
	}
}
