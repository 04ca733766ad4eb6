package archive

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
)

func compress(t *testing.T, newWriter func(io.Writer) io.WriteCloser, content string) string {
	t.Helper()
	var b bytes.Buffer
	w := newWriter(&b)
	_, err := io.WriteString(w, content)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func gzipped(t *testing.T, content string) string {
	return compress(t, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }, content)
}

func zstdCompressed(t *testing.T, content string) string {
	return compress(t, func(w io.Writer) io.WriteCloser { z, _ := zstd.NewWriter(w); return z }, content)
}

type entry struct{ name, content string }

func tarred(t *testing.T, entries ...entry) string {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, e := range entries {
		err := w.WriteHeader(&tar.Header{Name: e.name, Mode: 0o600, Size: int64(len(e.content))})
		if _, werr := io.WriteString(w, e.content); errors.Join(err, werr) != nil {
			t.Fatal(err, werr)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func zipped(t *testing.T, e entry) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, err := z.Create(e.name)
	if err == nil {
		_, err = io.WriteString(w, e.content)
	}
	if err := errors.Join(err, z.Close()); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func save(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// list returns a line for each file that Walk visits: its containers, name and content.
func list(ctx context.Context, path string) (kind string, files []string, err error) {
	kind, err = Walk(ctx, path, func(f File, r *bufio.Reader) error {
		content, err := io.ReadAll(r)
		files = append(files, strings.Join(f.In, ">")+":"+f.Name+"="+string(content))
		return err
	})
	return kind, files, err
}

func TestWalk(t *testing.T) {
	const encrypted = "age-encryption.org/v1\n"
	for _, c := range []struct {
		name, content, kind string
		files               []string
		err                 error
	}{
		{name: "plain file", content: "data"},
		{name: "empty file"},
		{name: "gzip", content: gzipped(t, "data"), kind: "gzip", files: []string{"gzip:=data"}},
		{name: "zstd", content: zstdCompressed(t, "data"), kind: "zstd", files: []string{"zstd:=data"}},
		{name: "zip", content: zipped(t, entry{"a/db", "data"}), kind: "zip", files: []string{"zip:a/db=data"}},
		{name: "nested", content: gzipped(t, tarred(t, entry{"a", "1"}, entry{"b.zst", zstdCompressed(t, "2")})), kind: "gzip",
			files: []string{"gzip>tar:a=1", "gzip>tar>zstd:b.zst=2"}},
		{name: "encrypted", content: encrypted, kind: "age", err: ErrEncrypted},
		{name: "continues after an encrypted entry", content: tarred(t, entry{"a.age", encrypted}, entry{"b", "2"}), kind: "tar",
			files: []string{"tar:b=2"}, err: ErrEncrypted},
		{name: "nested too deeply", content: gzipped(t, gzipped(t, gzipped(t, gzipped(t, gzipped(t, "data"))))), kind: "gzip", err: errTooLarge},
		{name: "truncated", content: gzipped(t, "data")[:11], kind: "gzip", err: io.ErrUnexpectedEOF},
	} {
		t.Run(c.name, func(t *testing.T) {
			kind, files, err := list(t.Context(), save(t, "backup", c.content))
			if kind != c.kind || !errors.Is(err, c.err) {
				t.Errorf("got format %q and error %v, want %q and %v", kind, err, c.kind, c.err)
			}
			if diff := cmp.Diff(c.files, files); diff != "" {
				t.Errorf("files (-want +got):\n%s", diff)
			}
		})
	}
}

func TestWalkStopsWhenTheVisitorAsks(t *testing.T) {
	visited := 0
	_, err := Walk(t.Context(), save(t, "backup", tarred(t, entry{"a", "1"}, entry{"b", "2"})), func(File, *bufio.Reader) error {
		visited++
		return ErrStop
	})
	if err != nil || visited != 1 {
		t.Errorf("visited %d files with error %v, want 1 file and no error", visited, err)
	}
}

func TestWalkStopsWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, files, err := list(ctx, save(t, "backup", gzipped(t, "data"))); !errors.Is(err, context.Canceled) {
		t.Errorf("got %q and error %v, want %v", files, err, context.Canceled)
	}
}

func TestWalkLimitsDecompressedBytes(t *testing.T) {
	const part = 8 << 20
	bomb := strings.Repeat(zstdCompressed(t, strings.Repeat("\x00", part)), maxBytes/part+1)
	var read int64
	_, err := Walk(t.Context(), save(t, "backup", bomb), func(_ File, r *bufio.Reader) (err error) {
		read, err = io.Copy(io.Discard, r)
		return err
	})
	if !errors.Is(err, errTooLarge) || read > maxBytes {
		t.Errorf("read %d bytes with error %v, want at most %d and %v", read, err, maxBytes, errTooLarge)
	}
}

func TestCommandExtractsAndNeverOverwrites(t *testing.T) {
	for _, c := range []struct {
		name, content, extracted string
		archive                  bool
	}{
		{"it's $HOME.gz", gzipped(t, "data"), "it's $HOME", false},
		{"no suffix", gzipped(t, "data"), "no suffix.db", false},
		{"a b.tgz", gzipped(t, tarred(t, entry{"db", "data"})), "a b.tgz.unpacked/db", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := save(t, c.name, c.content)
			command, extracted := Command(file, "gzip", c.archive), filepath.Join(filepath.Dir(file), c.extracted)
			for _, want := range []string{"data", "edited"} {
				out, _ := exec.CommandContext(t.Context(), "sh", "-c", command).CombinedOutput()
				if got, err := os.ReadFile(extracted); string(got) != want {
					t.Fatalf("after %s: got %q, %v, want %q\n%s", command, got, err, want, out)
				}
				if err := os.WriteFile(extracted, []byte("edited"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if got, err := os.ReadFile(file); string(got) != c.content {
				t.Errorf("%s changed the original file: %v", command, err)
			}
		})
	}
}

func TestNoCommandForEncryptedOrUnknownFormats(t *testing.T) {
	for _, kind := range []string{"age", "gpg", "openssl", "unknown"} {
		if got := Command("backup", kind, false); got != "" {
			t.Errorf("%s: got %q, want no command", kind, got)
		}
	}
}
