// Package corpus reads the compressed seeds of fuzz tests.
package corpus

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// Read returns the contents of the gzip files that match pattern. It fails the test unless there are
// several, so that a moved corpus is noticed.
func Read(t testing.TB, pattern string) [][]byte {
	t.Helper()
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) < 2 {
		t.Fatalf("%s: got %v, %v; want at least two files", pattern, names, err)
	}
	var all [][]byte
	for _, name := range names {
		compressed, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		z, err := gzip.NewReader(bytes.NewReader(compressed))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		seed, err := io.ReadAll(z)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all = append(all, seed)
	}
	return all
}
