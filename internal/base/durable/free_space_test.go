package durable

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckFreeSpace(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "not", "yet")
	if err := CheckFreeSpace(dir, 1); err != nil {
		t.Errorf("checking for one byte: got %v, want nil", err)
	}
	if err := CheckFreeSpace(dir, 1<<62); err == nil || !strings.Contains(err.Error(), "bytes free, but 4611686018427387904 are needed") {
		t.Errorf("checking for 4 EiB: got %v, want an error with the sizes", err)
	}
}
