package vault

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func TestNewestRunbookIsCurrent(t *testing.T) {
	root := t.TempDir()
	disk, err := dir.New("disk", root, target.Properties{Media: "disk"})
	if err = errors.Join(err, os.WriteFile(filepath.Join(root, readmeKey), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for week, digest := range []string{"a", "a", "b", "a", "a", "a"} {
		at := time.Date(2026, 1, 1+7*week, 0, 0, 0, 0, time.UTC)
		if err := SaveRunbook(t.Context(), disk, at, digest, map[string][]byte{"en.md": []byte(digest)}); err != nil {
			t.Fatal(err)
		}
	}
	got, _ := fs.Glob(os.DirFS(filepath.Join(root, runbooksKey)), "*")
	if want := "[20260101T000000Z-a.en.md 20260115T000000Z-b.en.md 20260122T000000Z-a.en.md 20260205T000000Z-a.en.md]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
