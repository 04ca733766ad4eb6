package archive_test

import (
	"archive/tar"
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/archive"
)

// BenchmarkSmallEntries walks a tar file of manifests, beside tar, which also reads each of them.
func BenchmarkSmallEntries(b *testing.B) {
	const entries = 100_000
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	f, err := os.Create(filepath.Join(b.TempDir(), "manifests.tar"))
	must(err)
	defer f.Close()
	w, text := tar.NewWriter(f), strings.Repeat("key: value\n", 100)
	for i := range entries {
		must(w.WriteHeader(&tar.Header{Name: fmt.Sprintf("manifests/%d.yaml", i), Size: int64(len(text))}))
		_, err = w.Write([]byte(text))
		must(err)
	}
	must(w.Close())
	b.Run("salvor", func(b *testing.B) {
		for b.Loop() {
			_, seekErr := f.Seek(0, 0)
			visited := 0
			_, err := archive.Walker{MaxFiles: entries, Visit: func(archive.File, *bufio.Reader) error { visited++; return nil }}.Walk(b.Context(), f)
			if err = errors.Join(seekErr, err); err != nil || visited != entries {
				b.Fatalf("visited %d entries: %v", visited, err)
			}
		}
	})
	b.Run("tar", func(b *testing.B) {
		for b.Loop() {
			must(exec.Command("tar", "-xOf", f.Name()).Run())
		}
	})
}
