package install

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRewriteKeepsTheFirstVersion(t *testing.T) {
	dir := t.TempDir()
	path, keep := filepath.Join(dir, "file"), filepath.Join(dir, "aside", "file")
	if err := os.WriteFile(path, []byte("original"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"first attempt", "second attempt"} {
		err := Rewrite(path, []byte(text), keep)
		now, _ := os.ReadFile(path)
		kept, _ := os.ReadFile(keep)
		if err != nil || string(now) != text || string(kept) != "original" {
			t.Errorf("%s: the file has %q and the copy %q; error: %v", text, now, kept, err)
		}
	}
	err := Rewrite(path, []byte("unsaved"), filepath.Join(keep, "below a file"))
	if now, _ := os.ReadFile(path); err == nil || string(now) != "second attempt" {
		t.Errorf("without a copy, the file has %q; error: %v", now, err)
	}
}
