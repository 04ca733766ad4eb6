// Package captured stores the facts that Salvor observed during real faults, so that the diagnosis
// rules can be tested without reproducing the faults. A test that breaks real processes or hosts
// passes its facts to Keep, which writes a fixture if SALVOR_CAPTURE names a directory. Read loads
// the fixtures. They are never edited by hand.
package captured

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// dirEnv is the environment variable that names the directory for new fixtures.
const dirEnv = "SALVOR_CAPTURE"

// maxPlainSize is the size limit of an uncompressed fixture, in bytes. Larger fixtures, which
// cover whole hosts, are compressed with gzip.
const maxPlainSize = 60 << 10

// Fixture holds the facts that Salvor observed during one real fault.
type Fixture struct {
	// Code is the finding that the test provoked. It is empty for a healthy cluster.
	Code rules.Code `json:"code"`
	// Cause is the expected root cause. It differs from Code if Code is only a consequence, or is
	// too minor to be a root cause.
	Cause rules.Code `json:"cause"`
	// Also lists other findings that the facts must produce.
	Also []rules.Code `json:"also,omitempty"`
	// By is the name of the test that captured the fixture.
	By    string        `json:"by"`
	Facts cluster.Facts `json:"facts"`
}

// Options says how to name a fixture, and which host-specific details to replace in it.
type Options struct {
	// Variant distinguishes fixtures with the same finding code. It may be empty.
	Variant string
	// Names maps paths and names of the test host to their placeholders.
	Names map[string]string
}

// Keep writes a fixture if SALVOR_CAPTURE names a directory. It never overwrites a fixture, so the
// first one with a given name wins.
func Keep(t testing.TB, f Fixture, w Options) {
	t.Helper()
	dir := os.Getenv(dirEnv)
	if dir == "" || t.Failed() {
		return
	}
	name := string(f.Code)
	if name == "" {
		name = "healthy"
	}
	if w.Variant != "" {
		name += "." + w.Variant
	}
	path := filepath.Join(dir, name+".json")
	if found, err := filepath.Glob(path + "*"); err != nil || len(found) > 0 {
		return
	}
	f.By = t.Name()
	var err error
	if f.Facts, err = normalize(f.Facts, w); err != nil {
		t.Fatalf("keep %s: %v", name, err)
	}
	b, err := marshalCompact(f)
	if err != nil {
		t.Fatalf("keep %s: %v", name, err)
	}
	for _, own := range localDirs(t) {
		if i := strings.Index(string(b), own); i >= 0 {
			t.Fatalf("keep %s: the fixture contains a local path: %s", name, b[max(0, i-100):min(len(b), i+100)])
		}
	}
	if b = append(b, '\n'); len(b) > maxPlainSize {
		b, path = compress(b), path+".gz"
	}
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
}

// localDirs returns the directories that must not appear in a fixture: the home directory, the
// temporary directory and the checkout.
func localDirs(t testing.TB) []string {
	t.Helper()
	home, err := os.UserHomeDir()
	if err != nil {
		t.Fatal(err)
	}
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	return []string{home + "/", os.TempDir() + "/", filepath.Dir(filepath.Dir(here)) + "/"} // tests run two levels below the repository root
}

func compress(b []byte) []byte {
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err == nil {
		_, err = w.Write(b)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return b // writing to memory cannot fail
	}
	return out.Bytes()
}

// readFile reads a fixture, and decompresses it if necessary.
func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if !strings.HasSuffix(path, ".gz") {
		return io.ReadAll(f)
	}
	r, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// Read returns all fixtures in a directory, keyed by name.
func Read(dir string) (map[string]Fixture, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.json*"))
	if err != nil {
		return nil, err
	}
	out := map[string]Fixture{}
	for _, path := range paths {
		b, err := readFile(path)
		if err != nil {
			return nil, err
		}
		var f Fixture
		if err := json.Unmarshal(b, &f); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		name, _, _ := strings.Cut(filepath.Base(path), ".json")
		out[name] = f
	}
	return out, nil
}
