package datadir_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func writeBytes(t *testing.T, path string, b []byte) {
	t.Helper()
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

func crcOf(b []byte) uint32 {
	crc := checksum.NewCRC()
	crc.Write(b)
	return crc.Sum32()
}

// verifyReceived checks that verifying a received snapshot gives the same facts as an inspection,
// and that the cached result is trusted only while the file is unchanged.
func (c crashed) verifyReceived(t *testing.T) {
	path := filepath.Join(t.TempDir(), "landed.db")
	b := must(os.ReadFile(c.saved))(t)
	writeBytes(t, path, b)
	facts, content, err := datadir.InspectContent(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	keys := map[string]int{}
	want := datadir.Verified{Path: path, Snapshot: facts, Content: content.Value}
	for name, prepare := range map[string]func(){
		"cached checksums": func() { checksum.Save(path, checksum.Sums{SHA256: facts.SHA256, CRC: crcOf(b)}) },
		"no checksums":     func() { _ = os.Remove(checksum.Path(path)) },
	} {
		prepare()
		got := must(datadir.VerifyReceived(t.Context(), path, func(key, value []byte) { keys[string(key)] = len(value) }))(t)
		want.Format, want.File = got.Format, must(durable.Identify(path))(t)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		if int64(len(keys)) != facts.Keys || len(keys) == 0 {
			t.Errorf("%s: visited %d keys, want %d", name, len(keys), facts.Keys)
		}
		if _, ok := datadir.LoadVerified(path); ok {
			t.Errorf("%s: got a cached result although none was saved", name)
		}
	}
	l := must(datadir.VerifyReceived(t.Context(), path, func(_, _ []byte) {}))(t)
	c.cacheInvalidation(t, l, b)
}

// cacheInvalidation saves a result, and then changes the file or the cache in each way that must
// invalidate it.
func (c crashed) cacheInvalidation(t *testing.T, l datadir.Verified, b []byte) {
	keep := func() datadir.Verified {
		t.Helper()
		l = must(datadir.VerifyReceived(t.Context(), l.Path, func(_, _ []byte) {}))(t)
		if err := l.Save(); err != nil {
			t.Fatal(err)
		}
		got, ok := datadir.LoadVerified(l.Path)
		if diff := cmp.Diff(l, got); diff != "" || !ok {
			t.Fatalf("got ok = %v, want the saved result: %s", ok, diff)
		}
		return l
	}
	keep()
	note := l.Path + ".landed.json"
	nowhere := l
	nowhere.Path = filepath.Join(t.TempDir(), "gone", "s.db")
	if err := nowhere.Save(); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "the snapshot is intact") {
		t.Errorf("saving to a missing directory: got %v, want ErrNotExist and a note that the snapshot is intact", err)
	}
	if info := must(os.Stat(note))(t); info.Mode().Perm() != 0o600 {
		t.Errorf("the cache file has mode %s, want 0600", info.Mode())
	}
	raw := must(os.ReadFile(note))(t)
	old := must(os.Stat(l.Path))(t).ModTime()
	flip := func(path string) error {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt([]byte{b[9000] ^ 1}, 9000)
		return errors.Join(err, f.Close(), os.Chtimes(path, old, old)) // restore the modification time
	}
	for name, touch := range map[string]func() error{
		"a byte, and its time set back": func() error { return flip(l.Path) },
		"another file in its place": func() error {
			return errors.Join(os.WriteFile(l.Path+".x", b, 0o600), os.Chtimes(l.Path+".x", old, old), os.Rename(l.Path+".x", l.Path))
		},
		"grown":       func() error { return os.Truncate(l.Path, int64(len(b))+512) },
		"half a note": func() error { return os.WriteFile(note, raw[:len(raw)/2], 0o600) },
		"no note":     func() error { return os.Remove(note) },
		"a note of another format": func() error {
			return os.WriteFile(note, bytes.Replace(raw, fmt.Appendf(nil, `"format": %d`, l.Format), []byte(`"format": 0`), 1), 0o600)
		},
		"the note of another file": func() error {
			return os.WriteFile(note, bytes.Replace(raw, []byte(l.Path), []byte(c.saved), 1), 0o600)
		},
	} {
		time.Sleep(30 * time.Millisecond) // a tick of the kernel's clock
		if err := touch(); err != nil {
			t.Fatal(err)
		}
		if got, ok := datadir.LoadVerified(l.Path); ok {
			t.Errorf("%s: got cached result %+v, want none", name, got)
		}
		writeBytes(t, l.Path, b)
		raw = func() []byte { keep(); return must(os.ReadFile(note))(t) }()
		old = must(os.Stat(l.Path))(t).ModTime()
	}
	c.buildFromVerified(t, l, func() error { return flip(l.Path) })
}

// buildFromVerified checks that a build does not hash a verified image again until the file
// changes. A fake checksum in the cache shows which was used.
func (c crashed) buildFromVerified(t *testing.T, l datadir.Verified, flip func() error) {
	root := t.TempDir()
	b := datadir.Build{Image: l.Path, Dir: filepath.Join(root, "etcd"), Name: "n", PeerURLs: []string{"http://127.0.0.1:1"},
		InitialCluster: "n=http://127.0.0.1:1", Token: "t1", BumpRevision: 1000, MarkCompacted: true}
	cached := checksum.Sums{SHA256: "from the cache", CRC: crcOf(must(os.ReadFile(l.Path))(t))}
	checksum.Save(l.Path, cached)
	built := must(datadir.BuildMember(t.Context(), b, nil))(t)
	if built.ImageSHA256 != cached.SHA256 || built.Revision != c.live.Revision+1000 {
		t.Errorf("got %+v, want the cached checksum and the bumped revision", built)
	}
	content := must(datadir.ContentOf(t.Context(), dbOf(b.Dir), 0))(t)
	if content.Keys != l.Content.Keys || content.SHA256 != l.Content.SHA256 {
		t.Errorf("got content %+v, want %+v", content, l.Content)
	}
	if err := flip(); err != nil {
		t.Fatal(err)
	}
	b.Dir = filepath.Join(root, "again")
	if _, err := datadir.BuildMember(t.Context(), b, nil); err == nil || !strings.Contains(err.Error(), string(cluster.TrailerWrong)) {
		t.Errorf("image modified after verification: got %v, want a trailer error", err)
	}
	if _, err := datadir.VerifyReceived(t.Context(), l.Path, func(_, _ []byte) {}); err == nil {
		t.Error("a snapshot with a flipped byte passed verification")
	}
	if _, err := datadir.VerifyReceived(t.Context(), l.Path+".none", func(_, _ []byte) {}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: got %v, want ErrNotExist", err)
	}
}
