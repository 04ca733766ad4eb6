package node

import (
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

func TestUnusedByOthers(t *testing.T) {
	dataDir, uid := t.TempDir(), os.Geteuid()
	check := func(what, dir string, uid int, want bool) {
		t.Helper()
		if got := unusedByOthers(dir, uid); got != want {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if uid == 0 {
		check("root, from whom nothing should be hidden", dataDir, 0, false)
		uid = 65534
		must(os.Chown(dataDir, uid, -1))
	}
	check("an empty data dir", dataDir, uid, true)
	check("a deleted data dir", filepath.Join(dataDir, "deleted", "etcd"), uid, true)
	check("another user's data dir", dataDir, uid+1, false)
	check("another user's deleted data dir", filepath.Join(dataDir, "deleted"), uid+1, false)

	snap := filepath.Join(dataDir, "member", "snap")
	must(os.MkdirAll(snap, 0o700))
	db, err := bolt.Open(filepath.Join(snap, "db"), 0o600, nil)
	must(err)
	check("a db that is open", dataDir, uid, false)
	must(db.Close())
	check("a db that is closed", dataDir, uid, true)
}
