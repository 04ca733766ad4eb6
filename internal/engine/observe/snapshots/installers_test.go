package snapshots

import (
	"os"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestInstallerLayouts(t *testing.T) {
	root := t.TempDir()
	h := Host{Name: "h", Root: root, Config: cluster.Config{Hosts: []cluster.Host{{Name: "h"}},
		Members: []cluster.Member{{Host: "h", DataDir: root + "/lib/etcd", WALDir: root + "/lib/etcd/wal"}}}}
	for _, x := range []struct {
		dir      string
		searched bool
	}{
		{"/etcd_backup", true}, {"/lib/etcd.bak", true}, {"/lib/etcd-events", false},
		{"/etc/kubeasz/clusters/only/backup", true}, {"/etc/kubeasz/clusters/second/backup", false},
	} {
		if err := os.MkdirAll(root+x.dir+"/wal", 0o700); err != nil {
			t.Fatal(err)
		}
		if got := slices.Contains(h.strayLocations(), root+x.dir); got != x.searched {
			t.Errorf("%s is searched: %v, want %v", x.dir, got, x.searched)
		}
	}
	if got, want := h.walOfCopy(root+"/lib/etcd.bak"), root+"/lib/etcd.bak/wal"; got != want {
		t.Errorf("the copy's WAL is %q, want %s", got, want)
	}
}
