package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The advice for a conflict tells the operator to compare the sources that diagnose lists.
func TestIntegrationDiffAcceptsTheSourcesThatDiagnoseLists(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start("m1", "m2", "m3")
	l.ready("m1", "m2", "m3")
	old := filepath.Join(l.snapshots(), "before.db")
	must(t, os.WriteFile(old, snapshot(t, 3), 0o600))
	wantCreated := func(source string, want int) {
		t.Helper()
		r := l.salvor("snapshot", "diff", "-o", "csv", "snapshot:h-m1:"+old, source)
		r.want(t, 3, "change,resource,")
		if got := strings.Count(r.out, "\ncreated,"); got != want {
			t.Errorf("%s has %d more objects than the snapshot, want %d", source, got, want)
		}
	}

	l.awaitFlush("m3", l.status("m3").Revision) // its db is read without its WAL below
	l.kill("m3")
	l.ready("m1", "m2")
	staleDB := filepath.Join(l.node("m3").dataDir, "member", "snap", "db")
	l.put("m1", "later", 5)
	l.kill("m2")
	wantCreated("survivor:m1", lateKeys+5) // running, without a quorum
	wantCreated("survivor:m3", lateKeys)   // stopped

	l.kill("m1")
	moved := l.lose("m1")["m1"]
	copyAll(t, staleDB, filepath.Join(moved, "member", "snap", "db")) // the last writes are now only in the WAL
	wantCreated("copy:h-m1:"+moved, lateKeys+5)
	bare := filepath.Join(moved, "member.old")
	must(t, os.Rename(filepath.Join(moved, "member"), bare))
	wantCreated("copy:h-m1:"+bare, lateKeys+5)
	must(t, os.RemoveAll(filepath.Join(bare, "wal")))
	wantCreated("copy:h-m1:"+bare, lateKeys)

	l.salvor("snapshot", "ls", "--wal-dir", "/wal", "copy:h-m1:"+bare).want(t, 1, "a WAL directory cannot be specified")

	must(t, os.RemoveAll(filepath.Join(l.node("m3").dataDir, "member", "wal")))
	l.salvor("snapshot", "diff", old, "survivor:m3").want(t, 1, "use snapshot:h-m3:"+staleDB)
	wantCreated("snapshot:h-m3:"+staleDB, lateKeys)

	for source, message := range map[string]string{
		"survivor:m9":         `member "m9" is not in the configuration`,
		"survivor:m1":         "no such file",
		"copy:h-m9:/d":        `host "h-m9" is not in the configuration`,
		"snapshot:h-m1:/nope": "/nope: file does not exist",
		"quorum":              "survivor:MEMBER",
		"disks":               "survivor:MEMBER",
		"remains:m2":          "salvor snapshot salvage",
	} {
		l.salvor("snapshot", "diff", old, source).want(t, 1, message)
	}
}
