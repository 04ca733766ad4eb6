package e2e

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// damageAll deletes every member's WAL. Unless keepTree is set, it also zeroes the branch pages of
// each db, which makes all records unreachable.
func (l *lab) damageAll(keepTree bool) {
	l.t.Helper()
	for _, n := range l.nodes {
		path := filepath.Join(n.dataDir, "member", "snap", "db")
		b, err := os.ReadFile(path)
		must(l.t, err)
		branches := 0
		for at := 2 * 4096; at+4096 <= len(b) && !keepTree; at += 4096 {
			if binary.NativeEndian.Uint16(b[at+8:]) == 1 && binary.NativeEndian.Uint64(b[at:]) == uint64(at/4096) {
				clear(b[at : at+4096])
				branches++
			}
		}
		if branches == 0 && !keepTree {
			l.t.Fatalf("the db of %s has no branch page, which the test needs", n.name)
		}
		must(l.t, os.WriteFile(path, b, 0o600))
		must(l.t, os.RemoveAll(filepath.Join(n.dataDir, "member", "wal")))
	}
}

// filled returns a stopped cluster with enough keys for its dbs to have branch pages.
func filled(t *testing.T) *lab {
	t.Helper()
	l := labOf(t, 3)
	l.write()
	l.start("m1", "m2", "m3")
	l.ready("m1", "m2", "m3")
	l.put("m1", "many", 250)
	revision := l.status("m1").Revision
	for _, n := range l.nodes {
		l.awaitFlush(n.name, revision)
	}
	l.kill("m1", "m2", "m3")
	return l
}

// Every db has a broken B+tree, every WAL is gone, and there is no snapshot. Salvor must not choose
// a source on its own. When the operator selects one, it recovers the readable pages and warns that
// the data cannot be verified.
func TestIntegrationPageRecoveryOfBrokenDBs(t *testing.T) {
	t.Parallel()
	l := filled(t)
	l.damageAll(false)
	before := l.dataTree()
	l.salvor("diagnose").want(t, 3, "remains:m", "salvor recover --source remains:m")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 10, "--source remains:m", "and cannot be verified")
	l.salvor("recover", "--yes", "--source", "remains:m2").want(t, 20, "--accept-loss unknown")
	wantUnchanged(t, before, l.dataTree())
	l.salvor("recover", "--accept-loss", "unknown", "--source", "remains:m2").want(t, 0,
		"Recover the readable pages of the damaged db", "and cannot be verified", "The data comes from a damaged db")
	l.wantKeysRecovered()
}

// The dbs are intact, but every WAL is gone.
func TestIntegrationPageRecoveryWithoutWALs(t *testing.T) {
	t.Parallel()
	l := filled(t)
	l.damageAll(true)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 10, "--source remains:m", "the WAL with the last writes is missing")
	l.salvor("recover", "--accept-loss", "unknown", "--source", "remains:m1").want(t, 0, "Create a new image from the db")
	l.wantKeysRecovered()
}

// wantKeysRecovered checks that the template's last write and a sample of the later keys are back.
func (l *lab) wantKeysRecovered() {
	l.t.Helper()
	l.wantAllData()
	var missing []string
	for i := range 250 {
		for _, n := range []string{"m1", "m3"} {
			if i%25 == 0 && !l.has(n, "many", i) {
				missing = append(missing, fmt.Sprintf("%s: many-%03d", n, i))
			}
		}
	}
	if len(missing) > 0 {
		l.t.Errorf("missing: %s", strings.Join(missing, ", "))
	}
}
