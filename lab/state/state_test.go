package state

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestLockForTests(t *testing.T) {
	t.Setenv("SALVOR_LAB_DIR", filepath.Join(t.TempDir(), "lab"))
	unlockTests, err := LockForTests()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := LockForTests(); err == nil || !strings.Contains(err.Error(), "another run of lab tests") {
		t.Errorf("a second run: got %v, want a refusal", err)
	}
	unlock, err := Lock()
	if err != nil {
		t.Fatalf("the running test's own command was refused: %v", err)
	}
	unlock()
	unlockTests()
	if unlockTests, err = LockForTests(); err != nil {
		t.Fatalf("the next run was refused: %v", err)
	}
	unlockTests()
}
