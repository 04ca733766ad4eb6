package install

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// The test covers every status that an existing file can have, and checks that Put is idempotent.
func TestPut(t *testing.T) {
	dir, aside := t.TempDir(), filepath.Join(t.TempDir(), "replaced", "one")
	at := func(name string) string { return filepath.Join(dir, name) }
	uid, gid := os.Getuid(), os.Getgid()
	file := func(name, data string, mode os.FileMode) bundle.File {
		return bundle.File{Path: at(name), Data: []byte(data), Mode: mode, UID: uid, GID: gid, Modified: time.Unix(1_700_000_000, 0)}
	}
	files := []bundle.File{
		file("kubernetes/pki/ca.key", "the key", 0o600), file("same", "as it was", 0o644), file("hosts", "ours", 0o644), file("mode", "as it was", 0o600),
		file("unit", "ours", 0o644), file("folder", "a file", 0o644), {Path: at("link"), Link: "same", UID: uid, GID: gid}, {Path: at("bent"), Link: "same", UID: uid, GID: gid},
	}
	for name, data := range map[string]string{"same": "as it was", "hosts": "theirs", "mode": "as it was", "unit": "theirs"} {
		if err := os.WriteFile(at(name), []byte(data), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(at("folder"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("hosts", at("bent")); err != nil {
		t.Fatal(err)
	}
	standings := func(all []hostfiles.State) string {
		var out []string
		for _, s := range all {
			out = append(out, filepath.Base(s.Path)+" "+string(s.Standing))
		}
		return strings.Join(out, ", ")
	}
	compare := func(want string) {
		t.Helper()
		var all []hostfiles.Entry
		for _, f := range files {
			all = append(all, hostfiles.EntryOf(f))
		}
		if got, err := hostfiles.Compare(all); err != nil || standings(got) != want {
			t.Errorf("got %s, %v\nwant %s", standings(got), err, want)
		}
	}
	compare("ca.key missing, same same, hosts differs, mode differs, unit differs, folder differs, link missing, bent differs")
	from := filepath.Join(dir, "..", "brought")
	put := func(aside string, replace ...string) ([]hostfiles.State, error) {
		t.Helper()
		if err := Stage(files, from); err != nil {
			t.Fatal(err)
		}
		var all []hostfiles.Entry
		for _, f := range files {
			e := hostfiles.EntryOf(f)
			e.Replace = hostfiles.Covered(f.Path, replace)
			all = append(all, e)
		}
		return Put(all, from, aside, func(int) {})
	}
	replace := []string{at("unit"), at("bent"), at("mode") + "/", at("ho")}
	got, err := put(aside, replace...)
	if want := "ca.key written, same same, hosts differs, mode replaced, unit replaced, folder differs, link written, bent replaced"; err != nil || standings(got) != want {
		t.Errorf("got %s, %v\nwant %s", standings(got), err, want)
	}
	compare("ca.key same, same same, hosts differs, mode same, unit same, folder differs, link same, bent same")
	if read(t, at("hosts")) != "theirs" || read(t, at("unit")) != "ours" || read(t, filepath.Join(aside, at("unit"))) != "theirs" {
		t.Error("an existing file was lost, or was not replaced")
	}
	if to, err := os.Readlink(filepath.Join(aside, at("bent"))); err != nil || to != "hosts" {
		t.Errorf("the saved link points to %q, %v; want hosts", to, err)
	}
	info, err := os.Stat(at("kubernetes/pki/ca.key"))
	if err != nil || info.Mode().Perm() != 0o600 || !info.ModTime().Equal(time.Unix(1_700_000_000, 0)) {
		t.Errorf("the key is %v, %v; want mode 0600 and the original time", info, err)
	}
	left := filepath.Join(dir, ".salvor-"+fmt.Sprintf("%x", sha256.Sum256([]byte(at("unit"))))[:16]) // left by a killed run
	if err := errors.Join(os.Remove(at("unit")), os.WriteFile(left, []byte("half"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := put(aside); err != nil || read(t, at("unit")) != "ours" {
		t.Errorf("after a kill: %v", err)
	}
	if again, err := put(aside+"2", replace...); err != nil || strings.Contains(standings(again), "written") || strings.Contains(standings(again), "replaced") {
		t.Errorf("second run: got %s, %v; want nothing written or replaced", standings(again), err)
	}
	if _, err := put(aside+"3", dir); err == nil || !strings.Contains(err.Error(), "move it away manually") {
		t.Errorf("a directory in place of a file: got %v, want a refusal", err)
	}
	all, err := filepath.Glob(at(".salvor-*"))
	if err != nil || len(all) > 0 {
		t.Errorf("temporary files left behind: %v, %v", all, err)
	}
	for _, path := range []string{"etc/x", "/etc/../x", "/", "/a//b", "/a\x00"} {
		if _, err := Put([]hostfiles.Entry{{Path: path}}, from, aside, func(int) {}); err == nil {
			t.Errorf("the invalid path %q was accepted", path)
		}
	}
}

// Replaced files are restored, created files are removed, and files that were modified since stay.
// Copies of all installed files are kept.
func TestUndo(t *testing.T) {
	dir, from := t.TempDir(), t.TempDir()
	aside, undone := filepath.Join(t.TempDir(), "aside"), filepath.Join(t.TempDir(), "undone")
	at := func(name string) string { return filepath.Join(dir, name) }
	var files []bundle.File
	var all []hostfiles.Entry
	for _, name := range []string{"new", "old", "changed"} {
		files = append(files, bundle.File{Path: at(name), Data: []byte("of the backup: " + name), Mode: 0o600, UID: os.Getuid(), GID: os.Getgid()})
		e := hostfiles.EntryOf(files[len(files)-1])
		e.Replace = true
		all = append(all, e)
	}
	if err := errors.Join(os.WriteFile(at("old"), []byte("theirs"), 0o640), Stage(files, from)); err != nil {
		t.Fatal(err)
	}
	if _, err := Put(all, from, aside, func(int) {}); err != nil || hostfiles.NoneInPlace(all) {
		t.Fatalf("Put: %v; undone: %v, want false", err, hostfiles.NoneInPlace(all))
	}
	if err := os.WriteFile(at("changed"), []byte("by somebody"), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := Undo(all, aside, undone); err != nil || !hostfiles.NoneInPlace(all) {
			t.Fatalf("Undo: %v; undone: %v, want true", err, hostfiles.NoneInPlace(all))
		}
		if _, err := os.Stat(at("new")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the created file: got %v, want ErrNotExist", err)
		}
		if info, err := os.Stat(at("old")); err != nil || info.Mode().Perm() != 0o640 || read(t, at("old")) != "theirs" || read(t, at("changed")) != "by somebody" {
			t.Errorf("got %v, %v, %q, %q; want the old file restored and the modified one kept", info, err, read(t, at("old")), read(t, at("changed")))
		}
		if read(t, filepath.Join(undone, at("new"))) != "of the backup: new" || read(t, filepath.Join(undone, at("old"))) != "of the backup: old" {
			t.Error("the installed files were not kept")
		}
	}
}

// If Put finds a file that already matches, Undo leaves it, even though an earlier run installed it.
func TestUndoLeavesFileThatAlreadyMatched(t *testing.T) {
	dir, from, asides := t.TempDir(), t.TempDir(), t.TempDir()
	key := filepath.Join(dir, "ca.key")
	f := bundle.File{Path: key, Data: []byte("of the backup"), Mode: 0o600, UID: os.Getuid(), GID: os.Getgid()}
	e := hostfiles.EntryOf(f)
	e.Replace = true
	if err := errors.Join(os.WriteFile(key, []byte("theirs"), 0o600), Stage([]bundle.File{f}, from)); err != nil {
		t.Fatal(err)
	}
	runs := []string{filepath.Join(asides, "first"), filepath.Join(asides, "second")}
	for _, aside := range runs {
		if _, err := Put([]hostfiles.Entry{e}, from, aside, func(int) {}); err != nil {
			t.Fatal(err)
		}
	}
	for i, want := range []string{"of the backup", "theirs"} {
		aside := runs[1-i]
		if _, err := Undo([]hostfiles.Entry{e}, aside, aside+".undone"); err != nil || read(t, key) != want {
			t.Errorf("after undoing %s, the file is %q, want %q (%v)", filepath.Base(aside), read(t, key), want, err)
		}
	}
}
