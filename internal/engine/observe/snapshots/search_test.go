package snapshots

import "testing"

// TestNamedAfter checks that a sibling of a data dir is inspected only if its name is derived from it.
func TestNamedAfter(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"etcd.old": true, "etcd.bak": true, "etcd-backup": true, "etcd_2026-12-17": true, "old-etcd": true, "ETCD.old": true, "etcd~": true,
		"etcdbak": true, "oldetcd": true, "etcd20261217": true,
		"etcd": false, "etcd2": false, "etcdkeeper": false, "kubelet": false, "etcd.salvor-20261218-1": false, "etcd.log": false} {
		if got := isNamedAfter(name, "etcd"); got != want {
			t.Errorf("namedAfter(%q) = %v, want %v", name, got, want)
		}
	}
}
