package datadir

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// seeds returns the fixtures of bolt or wal whose names end in suffix. They are the db and the
// WAL, without trailing zeros, that etcd 3.4.23 and 3.6.16 left when killed after a dozen writes, a
// transaction, a lease and a compaction.
func seeds(f testing.TB, suffix string) [][]byte {
	f.Helper()
	names, err := filepath.Glob(filepath.Join("internal", "*", "testdata", "*"+suffix+".gz"))
	if err != nil || len(names) < 2 {
		f.Fatalf("seeds %v: %v", names, err)
	}
	var all [][]byte
	for _, name := range names {
		file, err := os.Open(name)
		if err != nil {
			f.Fatal(err)
		}
		z, err := gzip.NewReader(file)
		if err != nil {
			f.Fatal(err)
		}
		b, err := io.ReadAll(z)
		if err != nil {
			f.Fatal(err)
		}
		file.Close()
		all = append(all, b)
	}
	return all
}

// recoveredFromPanic reports whether message comes from a recovered panic in the db reader.
func recoveredFromPanic(message string) bool {
	return strings.Contains(message, "reading the db panicked")
}
