package config

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUpdateKeepsCommentsAndTheOldFile(t *testing.T) {
	full, err := os.ReadFile("testdata/full.yaml")
	path := filepath.Join(t.TempDir(), "salvor.yaml")
	if err = cmp.Or(err, os.WriteFile(path, append([]byte("# ask Li first\n"), full...), 0o600)); err != nil {
		t.Fatal(err)
	}
	cfg, err := Load(path)
	cfg.Runbook.KeyPlace = "the new safe"
	if err = cmp.Or(err, Update(path, cfg), Update(path, cfg)); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(path); !strings.Contains(string(text), "# ask Li first") || !strings.Contains(string(text), "the new safe") {
		t.Errorf("want the comment and the new setting in:\n%s", text)
	}
	if kept, _ := filepath.Glob(path + ".old-*"); len(kept) != 1 {
		t.Errorf("kept %v, want one old file for one change", kept)
	}
}
