package datadir

import (
	"archive/zip"
	"bytes"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

// zippedDB returns an archive of an empty db whose declared size is off by sizeError.
func zippedDB(t testing.TB, sizeError int64) []byte {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	content, readErr := os.ReadFile(path)
	content = append(content, make([]byte, 128<<10)...)
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, err := z.CreateRaw(&zip.FileHeader{Name: "../db", CRC32: crc32.ChecksumIEEE(content),
		CompressedSize64: uint64(len(content)), UncompressedSize64: uint64(int64(len(content)) + sizeError)})
	if err == nil {
		_, err = w.Write(content)
	}
	if err := errors.Join(readErr, err, z.Close(), db.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// tryUnzip also checks that nothing is left behind.
func tryUnzip(t *testing.T, content []byte) (extracted bool, err error) {
	path, scratch := filepath.Join(t.TempDir(), "s.zip"), t.TempDir()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	plain, remove, err := Unzipped(t.Context(), path, scratch)
	if err == nil {
		remove()
	}
	if left, _ := os.ReadDir(scratch); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	return err == nil && plain != path, err
}

func TestUnzipIsBounded(t *testing.T) {
	for name, c := range map[string]struct {
		content          []byte
		extracted, fails bool
	}{
		"intact":                {zippedDB(t, 0), true, false},
		"larger than declared":  {zippedDB(t, -1), false, true},
		"smaller than declared": {zippedDB(t, 1), false, true},
		"a terabyte":            {zippedDB(t, 1<<40), false, true},
		"truncated":             {zippedDB(t, 0)[:9000], false, true},
		"inside another file":   {append(make([]byte, 16<<10), zippedDB(t, 0)...), false, false},
	} {
		if extracted, err := tryUnzip(t, c.content); extracted != c.extracted || (err != nil) != c.fails {
			t.Errorf("%s: extracted %t, %v", name, extracted, err)
		}
	}
}

func FuzzUnzip(f *testing.F) {
	f.Add(zippedDB(f, 0))
	f.Fuzz(func(t *testing.T, content []byte) { _, _ = tryUnzip(t, content) })
}
