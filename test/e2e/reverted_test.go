package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// m1 and m3 go back to old disks and elect each other, so their WALs end in a later term than m2's.
func TestIntegrationRevertedMembersDoNotOutrankTheIntactOne(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	l.put("m2", "later", 20)
	l.compact("m2") // also flushes the db
	intact := l.status("m2")
	l.kill(l.names()...)
	for _, name := range []string{"m1", "m3"} {
		must(t, os.RemoveAll(l.node(name).dataDir))
		copyAll(t, filepath.Join(templateOf(t, 3).dir, name, "etcd"), l.node(name).dataDir)
	}
	for reached := uint64(0); reached <= intact.Term; {
		l.start("m1", "m3")
		l.ready("m1", "m3")
		reached = l.status("m1").Term
		l.kill("m1", "m3")
	}

	snapshot, withoutWAL := filepath.Join(l.dir, "salvaged-0.db"), filepath.Join(l.dir, "without-wal")
	copyAll(t, l.node("m2").dataDir, withoutWAL)
	must(t, os.RemoveAll(filepath.Join(withoutWAL, "member", "wal")))
	for i, newer := range []string{l.node("m2").dataDir, withoutWAL, snapshot} {
		out := filepath.Join(l.dir, fmt.Sprintf("salvaged-%d.db", i))
		l.salvor("snapshot", "salvage", l.node("m1").dataDir, newer, l.node("m3").dataDir, "--to", out, "-o", "json").
			want(t, 0, fmt.Sprintf(`"revision": %d`, intact.Revision), "ranked by revision")
	}
	bumped := filepath.Join(l.dir, "bumped")
	l.salvor("snapshot", "restore", snapshot, "--data-dir", bumped, "--bump-revision", "1000000000", "--mark-compacted").want(t, 0)
	l.salvor("snapshot", "salvage", l.node("m2").dataDir, bumped, "--to", filepath.Join(l.dir, "two-clusters.db"), "-o", "json").
		want(t, 0, `"unused"`, "warning: "+bumped+" has revision")
	l.salvor("diagnose").want(t, 3, "two histories", "salvor restore survivor:m2", "✓ survivor:m2")
	l.salvor("restore", "survivor:m2", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	if !l.has("m1", "later", 19) {
		t.Error("m1 lacks the last write of m2")
	}
}
