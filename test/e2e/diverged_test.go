package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// One member serves a different value from the others, and etcd does not notice. The member is
// replaced only if the operator selects the quorum as the source.
func TestIntegrationOutvotedMember(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.corruptValues("m1")
	l.start(l.names()...)
	l.ready(l.names()...)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 3, "different data", "--hash --source quorum")
	l.salvor("recover", "--accept-loss", "unknown", "--hash", "--source", "quorum").want(t, 0, "Stop m1", "Recovered and verified")
	l.salvor("diagnose").want(t, 0)
	l.wantAllData()
	aside, err := filepath.Glob(l.node("m1").dataDir + ".salvor-*/member/snap/db")
	if err != nil || len(aside) != 1 {
		t.Fatalf("copies of m1's old db = %v, %v; want exactly one", aside, err)
	}
	if b, err := os.ReadFile(aside[0]); err != nil || !bytes.Contains(b, []byte("BEFORE")) {
		t.Errorf("the copy of m1's old db lacks the corrupted value: %v", err)
	}
}

// labWithFailedCheck returns a cluster where the damaged m1 serves, so etcd has stopped the intact m3.
func labWithFailedCheck(t *testing.T) *lab {
	t.Helper()
	l := labOf(t, 3)
	l.node("m3").corruptCheck = true
	l.write()
	l.corruptValues("m1")
	l.start("m1", "m2")
	l.ready("m1", "m2")
	l.put("m2", "later", 1)
	l.start("m3")
	l.eventually(func() bool { return strings.Contains(l.tail("m3"), "data inconsistency") && len(l.pids("m3")) == 0 },
		func() string { return "m3 has not failed the check: " + l.tail("m3") })
	return l
}

func TestIntegrationCorruptionCheckPassesAfterACompaction(t *testing.T) {
	t.Parallel()
	l := labWithFailedCheck(t)
	l.compact("m2")
	l.put("m2", "compacted", 1)
	// m3 starts on its own data. Verification then finds that m1 differs.
	l.salvor("recover", "--accept-loss", "unknown").want(t, 13, "salvor diagnose --hash")
	if aside, err := filepath.Glob(l.node("m3").dataDir + ".salvor-*"); err != nil || len(aside) > 0 {
		t.Errorf("m3 was replaced: %v, %v", aside, err)
	}
	l.salvor("recover", "--accept-loss", "unknown", "--hash", "--source", "quorum").want(t, 0, "Stop m1", "Recovered and verified")
	l.wantAllData()
}

func TestIntegrationCorruptionCheckStopsTheIntactMember(t *testing.T) {
	t.Parallel()
	l := labWithFailedCheck(t)
	l.salvor(append([]string{"recover", "--accept-loss", "unknown"}, unhurried()...)...).want(t, 3, "salvor restore survivor:m2")
	l.salvor("restore", "survivor:m2", "--yes", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	l.wantAllData()
	for _, name := range l.names() {
		db, err := os.ReadFile(filepath.Join(l.node(name).dataDir, "member", "snap", "db"))
		must(t, err)
		if bytes.Contains(db, []byte("BEFORE")) || !l.has(name, "later", 0) {
			t.Errorf("%s has the damaged values, or lacks the last write", name)
		}
	}
}

// startDamagedFirst restarts the cluster with m1 first, whose values are damaged. etcd stops each of the others.
func (l *lab) startDamagedFirst(others ...string) {
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	revision := l.put("m1", "later", 1)
	for _, name := range l.names() { // the check skips a peer that lacks the revision
		l.awaitFlush(name, revision)
	}
	l.kill(l.names()...)
	for _, name := range others {
		l.node(name).corruptCheck = true
	}
	l.write()
	l.corruptValues("m1")
	must(l.t, os.Remove(l.node("m1").log))
	l.start("m1")
	l.eventually(func() bool { return strings.Contains(l.tail("m1"), "prober detected unhealthy") }, func() string { return "m1 has not started: " + l.tail("m1") })
	for _, name := range others {
		l.start(name)
		l.eventually(func() bool { return strings.Contains(l.tail(name), "data inconsistency") && len(l.pids(name)) == 0 },
			func() string { return name + " has not failed the check: " + l.tail(name) })
	}
}

func TestIntegrationDamagedMemberBlocksTheOnlyOther(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.startDamagedFirst("m2")
	must(t, os.RemoveAll(l.node("m3").dataDir))
	l.salvor("recover", "--yes").want(t, 3, "m2 fails etcd's corruption check", "`salvor restore survivor:m2`")
	l.kill("m1") // as the diagnosis advises
	l.salvor("snapshot", "diff", "survivor:m1", "survivor:m2").want(t, 3, "default/before-000")
	l.salvor("restore", "survivor:m2", "--yes", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	l.salvor("diagnose", "--hash").want(t, 0)
	l.wantAllData()
}

func TestIntegrationDamagedMemberBlocksTheOthers(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.startDamagedFirst("m2", "m3")
	l.salvor("recover", "--yes").want(t, 3, "m2, m3 fail etcd's corruption check")
	next := strings.Fields(l.diagnose().Next)
	l.salvor(append(next[1:], "--yes", "--accept-loss", "unknown")...).want(t, 0, "Recovered and verified")
	l.salvor("diagnose", "--hash").want(t, 0)
	l.wantAllData()
	if db, err := os.ReadFile(filepath.Join(l.node("m1").dataDir, "member", "snap", "db")); err != nil || bytes.Contains(db, []byte("BEFORE")) {
		t.Errorf("m1 still has the damaged values: %v", err)
	}
}

func TestIntegrationLostMemberIsNotReplacedWhileTheOthersDiffer(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.corruptValues("m1")
	must(t, os.RemoveAll(l.node("m3").dataDir))
	l.start("m1", "m2")
	l.ready("m1", "m2")
	for _, command := range []string{"plan", "recover"} {
		l.salvor(append([]string{command}, unhurried()...)...).want(t, 3, "serve different data",
			"salvor snapshot diff survivor:m1 survivor:m2", "salvor restore survivor:m1", "salvor restore survivor:m2")
	}
	l.salvor("snapshot", "diff", "survivor:m1", "survivor:m2").want(t, 3, "before-000")
	l.salvor("restore", "survivor:m2", "--yes", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	l.salvor("diagnose", "--hash").want(t, 0)
	l.wantAllData()
}

// corruptValues changes values in a stopped member's db and leaves its structure valid.
func (l *lab) corruptValues(name string) {
	l.t.Helper()
	path := filepath.Join(l.node(name).dataDir, "member", "snap", "db")
	b, err := os.ReadFile(path)
	must(l.t, err)
	must(l.t, os.WriteFile(path, bytes.ReplaceAll(b, []byte("\x06before"), []byte("\x06BEFORE")), 0o600))
}
