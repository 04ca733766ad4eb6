package archive

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
)

func compress(t testing.TB, newWriter func(io.Writer) io.WriteCloser, content string) string {
	t.Helper()
	var b bytes.Buffer
	w := newWriter(&b)
	_, err := io.WriteString(w, content)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func gzipped(t testing.TB, content string) string {
	return compress(t, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }, content)
}

func zstdCompressed(t testing.TB, content string) string {
	return compress(t, func(w io.Writer) io.WriteCloser { z, _ := zstd.NewWriter(w); return z }, content)
}

type entry struct{ name, content string }

func tarred(t testing.TB, entries ...entry) string {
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

const testMaxBytes = 1 << 20

// list returns a line for each file that is visited: its containers, name and content. The error is the
// walk's, or else that of its first problem.
func list(ctx context.Context, r io.Reader) (kind string, files []string, err error) {
	result, err := Walker{MaxBytes: testMaxBytes, MaxFiles: 3, Visit: func(f File, r *bufio.Reader) error {
		if content, err := io.ReadAll(r); err == nil {
			files = append(files, strings.Join(f.In, ">")+":"+f.Name+"="+string(content))
		}
		return nil
	}}.Walk(ctx, r)
	if err == nil && len(result.Problems) > 0 {
		err = result.Problems[0].Err
	}
	return result.Kind, files, err
}

// compressors returns "data" in each format for which Salvor has a decompressor.
func compressors(t testing.TB) map[string]string {
	return map[string]string{
		"gzip": gzipped(t, "data"), "zstd": zstdCompressed(t, "data"),
		"zlib": compress(t, func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }, "data"),
		// The output of `printf data | xz -0` and `printf data | bzip2`.
		"xz":    "\xfd\x37\x7a\x58\x5a\x00\x00\x04\xe6\xd6\xb4\x46\x02\x00\x21\x01\x0c\x00\x00\x00\x8f\x98\x41\x9c\x01\x00\x03\x64\x61\x74\x61\x00\x7f\x6f\x46\x9d\x92\x9f\x29\xc3\x00\x01\x1c\x04\x6f\x2c\x9c\xc1\x1f\xb6\xf3\x7d\x01\x00\x00\x00\x00\x04\x59\x5a",
		"bzip2": "\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\xaf\xe6\x9e\x72\x00\x00\x01\x01\x80\x24\x00\x04\x00\x20\x00\x30\xcc\x0c\x7a\x82\x71\x77\x24\x53\x85\x09\x0a\xfe\x69\xe7\x20",
	}
}

func TestWalk(t *testing.T) {
	const encrypted = "age-encryption.org/v1\n"
	const tooDeep = "more than 4 formats are nested (gzip, gzip, gzip, gzip, gzip): extract the outer ones first"
	for _, c := range []struct {
		name, content, kind string
		files               []string
		err                 string
	}{
		{name: "plain file", content: "data", files: []string{":=data"}},
		{name: "empty file", files: []string{":="}},
		{name: "zip", content: zipped(t, entry{`a\db`, "data"}), kind: "zip", files: []string{"zip:a/db=data"}},
		{name: "nested", content: gzipped(t, tarred(t, entry{"../a", "1"}, entry{"b.zst", zstdCompressed(t, "2")})), kind: "gzip",
			files: []string{"gzip>tar:a=1", "gzip>tar>zstd:b.zst=2"}},
		{name: "pzstd", content: "\x50\x2a\x4d\x18\x01\x00\x00\x00x" + zstdCompressed(t, "data"), kind: "zstd", files: []string{"zstd:=data"}},
		{name: "encrypted", content: encrypted, kind: "age", err: "it is encrypted with age"},
		{name: "gpg --symmetric", content: "\x8c\x0d\x04\x09\x03\x02\xe2\x59\xd3\x9f\x0c\x1c\x92\x5b\x60\xd2\x39\x01\xaf\x42", kind: "gpg", err: "it is encrypted with gpg"},
		{name: "gpg --encrypt", content: "\x84\x5e\x03\xe2\xa0\x7b\x01\x92\x6d\x23\x9c\x12\x01\x07\x40\x32\x3e\x04\x51\x36", kind: "gpg", err: "it is encrypted with gpg"},
		{name: "continues after an encrypted entry", content: tarred(t, entry{"a.age", encrypted}, entry{"b", "2"}), kind: "tar",
			files: []string{"tar:b=2"}, err: "it is encrypted with age"},
		{name: "nested too deeply", content: gzipped(t, gzipped(t, gzipped(t, gzipped(t, gzipped(t, "data"))))), kind: "gzip", err: tooDeep},
		{name: "continues after a deep entry", content: tarred(t, entry{"a", gzipped(t, gzipped(t, gzipped(t, gzipped(t, "1"))))}, entry{"b", "2"}), kind: "tar",
			files: []string{"tar:b=2"}, err: strings.Replace(tooDeep, "gzip", "tar", 1)},
		{name: "a message after gzip", content: gzipped(t, "data") + "Snapshot saved at /backup/s.db\n", kind: "gzip", files: []string{"gzip:=data"}},
		{name: "base64 of gzip", content: base64.StdEncoding.EncodeToString([]byte(gzipped(t, "data"))), kind: "base64", files: []string{"base64>gzip:=data"}},
		{name: "base64 of other data", content: "c2VjcmV0", files: []string{":=c2VjcmV0"}},
		{name: "cpio", content: "07070100000001", kind: "cpio", err: "cannot inspect the cpio format"},
		{name: "too many bytes", content: zstdCompressed(t, strings.Repeat("\x00", testMaxBytes+1)), kind: "zstd", err: ErrTooLarge.Error()},
		{name: "too many files", content: tarred(t, entry{"a", ""}, entry{"a", ""}, entry{"a", ""}, entry{"a", ""}), kind: "tar",
			files: []string{"tar:a=", "tar:a=", "tar:a="}, err: ErrTooLarge.Error()},
		{name: "damage after a tar's end", content: gzipped(t, tarred(t, entry{"a", "1"})) + "garbage", kind: "gzip",
			files: []string{"gzip>tar:a=1"}, err: "its gzip data is truncated or damaged (unexpected EOF)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, err := os.Open(save(t, "backup", c.content))
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			kind, files, err := list(t.Context(), f)
			if kind != c.kind || (err == nil) != (c.err == "") || err != nil && err.Error() != c.err {
				t.Errorf("got format %q and error %v, want %q and %v", kind, err, c.kind, c.err)
			}
			if diff := cmp.Diff(c.files, files); diff != "" {
				t.Errorf("files (-want +got):\n%s", diff)
			}
		})
	}
}

func TestEveryTruncationIsReported(t *testing.T) {
	for name, whole := range compressors(t) {
		if _, files, err := list(t.Context(), strings.NewReader(whole)); err != nil || !cmp.Equal(files, []string{name + ":=data"}) {
			t.Errorf("%s: got %q, %v", name, files, err)
		}
		for n := range whole {
			kind, _, err := list(t.Context(), strings.NewReader(whole[:n]))
			if _, corrupt := errors.AsType[*CorruptError](err); kind != "" && !corrupt {
				t.Errorf("%d of %d bytes of %s: got %v, want damage", n, len(whole), name, err)
			}
		}
	}
}

func TestAFailingDecompressorIsReported(t *testing.T) {
	_, _, err := list(t.Context(), strings.NewReader("AAAAAAAAAAAEAAAAAAAAAO3aDO0CA"))
	if _, corrupt := errors.AsType[*CorruptError](err); !corrupt {
		t.Errorf("got %v, want damage", err)
	}
}

func TestAReadErrorIsNoDamage(t *testing.T) {
	_, _, err := list(t.Context(), io.MultiReader(strings.NewReader(gzipped(t, "data")[:12]), iotest.ErrReader(syscall.EIO)))
	if _, corrupt := errors.AsType[*CorruptError](err); corrupt || !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want %v", err, syscall.EIO)
	}
}

func TestWalkStopsWhenTheVisitorAsks(t *testing.T) {
	visited := 0
	_, err := Walker{MaxFiles: 2, Visit: func(File, *bufio.Reader) error {
		visited++
		return ErrStop
	}}.Walk(t.Context(), strings.NewReader(tarred(t, entry{"a", "1"}, entry{"b", "2"})))
	if err != nil || visited != 1 {
		t.Errorf("visited %d files with error %v, want 1 file and no error", visited, err)
	}
}

func TestWalkStopsWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, files, err := list(ctx, strings.NewReader(gzipped(t, "data"))); !errors.Is(err, context.Canceled) {
		t.Errorf("got %q and error %v, want %v", files, err, context.Canceled)
	}
}

func FuzzWalk(f *testing.F) {
	for _, seed := range compressors(f) {
		f.Add([]byte(seed))
		f.Add([]byte(tarred(f, entry{"../a", seed})))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		result, _ := Walker{MaxBytes: testMaxBytes, MaxFiles: 10, Visit: func(f File, r *bufio.Reader) error {
			if f.Name != "" && !filepath.IsLocal(f.Name) {
				t.Errorf("visited %q", f.Name)
			}
			_, _ = io.Copy(io.Discard, r)
			return nil
		}}.Walk(t.Context(), bytes.NewReader(content))
		if result.Kind != Kind(content) || result.Bytes > testMaxBytes {
			t.Errorf("got %+v for the format %q", result, Kind(content))
		}
	})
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

func TestLZMAIsRecognizedAtEveryLevel(t *testing.T) {
	for _, dictionary := range []string{"\x00\x00\x04\x00", "\x00\x00\x80\x00", "\x00\x00\x00\x04"} {
		if got := Kind([]byte("\x5d" + dictionary + strings.Repeat("\xff", 8) + "\x00")); got != "lzma" {
			t.Errorf("dictionary size %q: got %q, want lzma", dictionary, got)
		}
	}
}

func TestZstdCommandsAllowALongWindow(t *testing.T) {
	for _, command := range []string{Command("s.db.zst", "zstd", false), Command("s", "zstd", false), Command("s.tar.zst", "zstd", true)} {
		if !strings.Contains(command, "--long=31") {
			t.Errorf("got %q, want --long=31", command)
		}
	}
}
