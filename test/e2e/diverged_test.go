package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// TestIntegrationOutvotedMember: one member serves a value that the others do not have, and etcd says
// nothing. It is replaced only when the operator says that the quorum counts.
func TestIntegrationOutvotedMember(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	path := filepath.Join(l.node("m1").dataDir, "member", "snap", "db")
	b, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.ReplaceAll(b, []byte("\x06before"), []byte("\x06BEFORE")), 0o600))
	l.start(l.names()...)
	l.ready(l.names()...)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 3, "different data", "--hash --source quorum")
	l.salvor("recover", "--accept-loss", "unknown", "--hash", "--source", "quorum").want(t, 0, "Stop m1", "Recovered and verified")
	l.salvor("diagnose").want(t, 0)
	l.holdsAll()
	aside, err := filepath.Glob(l.node("m1").dataDir + ".salvor-*/member/snap/db")
	if err != nil || len(aside) != 1 {
		t.Fatalf("what m1 had is kept in %v, %v", aside, err)
	}
	if b, err = os.ReadFile(aside[0]); err != nil || !bytes.Contains(b, []byte("BEFORE")) {
		t.Errorf("its own value is not in what was kept: %v", err)
	}
}
