package checksum

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func writeSnapshot(path, body string) error {
	trailer := sha256.Sum256([]byte(body))
	return os.WriteFile(path, append([]byte(body), trailer[:]...), 0o600)
}

func TestCacheAppliesOnlyToItsSnapshot(t *testing.T) {
	for name, change := range map[string]func(path string) error{
		"another snapshot":   func(path string) error { return writeSnapshot(path, "new") },
		"truncated snapshot": func(path string) error { return os.Truncate(path, 3) },
		"no snapshot":        os.Remove,
		"partial cache":      func(path string) error { return os.Truncate(Path(path), 40) },
		"damaged cache": func(path string) error {
			b, err := os.ReadFile(Path(path))
			return errors.Join(err, os.WriteFile(Path(path), bytes.Replace(b, []byte("abc"), []byte("abd"), 1), 0o600))
		},
		"no cache": func(path string) error { return os.Remove(Path(path)) },
	} {
		path, want := filepath.Join(t.TempDir(), "image.db"), Sums{SHA256: "abc", CRC: 7}
		if err := writeSnapshot(path, "old"); err != nil {
			t.Fatal(err)
		}
		Save(path, want)
		if got, ok := Load(path); !ok || got != want {
			t.Fatalf("Load = %+v, %v, want %+v", got, ok, want)
		}
		if err := change(path); err != nil {
			t.Fatal(err)
		}
		if got, ok := Load(path); ok {
			t.Errorf("%s: Load = %+v, want nothing", name, got)
		}
	}
}
