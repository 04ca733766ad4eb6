package selinux

import (
	"os"
	"path/filepath"
	"testing"
)

// A script stands for restorecon, which does nothing unless the kernel has loaded a policy.
func TestNewFileGetsDefaultOfPolicy(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	calls := filepath.Join(dir, "calls")
	if err := os.WriteFile(filepath.Join(dir, "restorecon"), []byte("#!/bin/sh\necho \"$@\" >>"+calls+"\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	temp, path := filepath.Join(dir, "temp"), filepath.Join(dir, "hosts")
	for range 2 { // the second file replaces the first, and takes its context instead
		if err := os.WriteFile(temp, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if SetLabel(temp, []byte("system_u:object_r:etc_t:s0\x00")) != nil || Label(temp) == nil {
			t.Skip("only root may give files away, and a context where the file system keeps one")
		}
		if err := Rename(temp, path); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := os.ReadFile(calls); string(got) != "-- "+path+"\n" {
		t.Errorf("restorecon was called with %q, want one call for %s", got, path)
	}
}
