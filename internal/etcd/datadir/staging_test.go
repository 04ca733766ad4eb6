package datadir

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// disk is the root of a file system, as a disk for the log is mounted; where that
// may not be done, a folder like it.
func disk(t *testing.T, path string) {
	t.Helper()
	if err := os.MkdirAll(path, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("salvor-test", path, "tmpfs", 0, "size=400m"); err == nil {
		t.Cleanup(func() { _ = unix.Unmount(path, unix.MNT_DETACH) })
	}
	if err := os.Mkdir(filepath.Join(path, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
}

// layouts are the places that a data dir and its log may get.
func layouts() map[string]func(t *testing.T, dir, wal string) {
	folder := func(t *testing.T, path string) {
		t.Helper()
		if err := os.Mkdir(path, 0o750); err != nil {
			t.Fatal(err)
		}
	}
	return map[string]func(t *testing.T, dir, wal string){
		"nothing there":           func(*testing.T, string, string) {},
		"an empty folder for log": func(t *testing.T, _, wal string) { folder(t, wal) },
		"empty folders for both":  func(t *testing.T, dir, wal string) { folder(t, dir); folder(t, wal) },
		"a disk for the log":      func(t *testing.T, _, wal string) { disk(t, wal) },
		"a disk for each":         func(t *testing.T, dir, wal string) { disk(t, dir); disk(t, wal) },
	}
}

// TestLogOnItsOwn: a data dir whose log lies elsewhere is written into whatever is
// there for them, also where it was interrupted between the two; a result without
// its log is none.
func TestLogOnItsOwn(t *testing.T) {
	for name, prepare := range layouts() {
		for moved := -1; moved <= 2; moved++ { // parts in place when it was killed; -1: it was not
			root := t.TempDir()
			dir, wal := filepath.Join(root, "etcd"), filepath.Join(root, "wal")
			prepare(t, dir, wal)
			source := filepath.Join(root, "source")
			if err := os.WriteFile(source, seeds(t, ".db")[1], 0o600); err != nil {
				t.Fatal(err)
			}
			o := RestoreOptions{Source: source, SkipHashCheck: true, Members: []RestoreMember{{Name: "m", Dir: dir, WALDir: wal}},
				InitialCluster: "m=http://127.0.0.1:1", Token: "t"}
			if moved >= 0 {
				killed(t, o, moved)
			}
			if _, err := Restore(t.Context(), o, nil); err != nil {
				t.Errorf("%s, %d: %v", name, moved, err)
				continue
			}
			d, err := Inspect(t.Context(), dir, wal)
			if err != nil || !d.DB.OK || !d.Log.OK || len(d.Damage) > 0 {
				t.Errorf("%s, %d: %+v %v", name, moved, d, err)
			}
			if left, _ := filepath.Glob(filepath.Join(root, "*", ".salvor*")); len(left) > 0 {
				t.Errorf("%s, %d: left behind: %v", name, moved, left)
			}
			if _, err := Restore(t.Context(), o, nil); err == nil {
				t.Errorf("%s, %d: restored over the result", name, moved)
			}
		}
	}
}

// killed does a restore up to the moment when some of its parts are in place.
func killed(t *testing.T, o RestoreOptions, moved int) {
	t.Helper()
	w, err := newRestorer(o)
	if err != nil {
		t.Fatal(err)
	}
	source, err := w.source()
	if err != nil {
		t.Fatal(err)
	}
	if err := w.write(t.Context(), func(int64, int64) {}); err != nil {
		t.Fatal(err)
	}
	raw, err := json.Marshal(restoreNote{source, w.o, w.result})
	if err != nil {
		t.Fatal(err)
	}
	s := w.stages[0]
	if err := writeFile(s.note, raw); err != nil {
		t.Fatal(err)
	}
	for _, p := range s.parts[:min(moved, len(s.parts))] {
		if err := p.moveIntoPlace(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestLogInsideTheDataDir: a log may have its place in the data dir, as etcdutl lets
// it, whatever of the two is there already.
func TestLogInsideTheDataDir(t *testing.T) {
	for below, existing := range map[string][]string{
		"wal": {"", "etcd", "etcd/wal"}, "logs/wal": {"", "etcd", "etcd/logs"}, "member/log": {"", "etcd"},
	} {
		for _, there := range existing {
			for moved := -1; moved <= 2; moved++ {
				root := t.TempDir()
				dir, source := filepath.Join(root, "etcd"), filepath.Join(root, "source")
				wal := filepath.Join(dir, below)
				if err := errors.Join(os.MkdirAll(filepath.Join(root, there), 0o750), os.WriteFile(source, seeds(t, ".db")[1], 0o600)); err != nil {
					t.Fatal(err)
				}
				o := RestoreOptions{Source: source, SkipHashCheck: true, Members: []RestoreMember{{Name: "m", Dir: dir, WALDir: wal}},
					InitialCluster: "m=http://127.0.0.1:1", Token: "t"}
				if moved >= 0 {
					killed(t, o, moved)
				}
				_, err := Restore(t.Context(), o, nil)
				d, lookErr := Inspect(t.Context(), dir, wal)
				if err != nil || lookErr != nil || !d.DB.OK || !d.Log.OK || len(d.Damage) > 0 {
					t.Errorf("%s, %q there, %d: %v %v %+v", below, there, moved, err, lookErr, d)
				}
				if left, _ := filepath.Glob(filepath.Join(root, "*.salvor*")); len(left) > 0 || pathExists(filepath.Join(dir, partName)) {
					t.Errorf("%s, %q there, %d: left behind: %v", below, there, moved, left)
				}
			}
		}
	}
}

// TestNoPlaceForARestore: what stands in the way is said before anything is written.
func TestNoPlaceForARestore(t *testing.T) {
	db := seeds(t, ".db")[1]
	for name, c := range map[string]struct{ dir, wal, make, link, want string }{
		"a file":                   {dir: "d", wal: "source", want: "no folder"},
		"a link to nothing":        {dir: "d", wal: "w", link: "w", want: "make that folder first"},
		"files of somebody":        {dir: "d", wal: "w", make: "w/mine/x", want: "not empty"},
		"a data dir in its log":    {dir: "w/d", wal: "w", want: "its log's alone"},
		"folders without a member": {dir: "d", make: "d/member/wal", want: "d/member is there already, without any data"},
	} {
		root := t.TempDir()
		t.Chdir(root)
		err := os.WriteFile("source", db, 0o600)
		if c.make != "" {
			err = errors.Join(err, os.MkdirAll(c.make, 0o700))
		}
		if c.link != "" {
			err = errors.Join(err, os.Symlink("nowhere", c.link))
		}
		if err != nil {
			t.Fatal(err)
		}
		before, _ := filepath.Glob("*")
		_, err = Restore(t.Context(), RestoreOptions{Source: "source", SkipHashCheck: true, Members: []RestoreMember{{Name: "m", Dir: c.dir, WALDir: c.wal}},
			InitialCluster: "m=http://127.0.0.1:1", Token: "t"}, nil)
		if after, _ := filepath.Glob("*"); err == nil || !strings.Contains(err.Error(), c.want) || !slices.Equal(before, after) {
			t.Errorf("%s: %v, %v became %v", name, err, before, after)
		}
	}
}

// TestLogTakenAway: a restore that is repeated because its log has gone does not
// say that it is done.
func TestLogTakenAway(t *testing.T) {
	root := t.TempDir()
	dir, wal := filepath.Join(root, "etcd"), filepath.Join(root, "wal")
	source := filepath.Join(root, "source")
	if err := os.WriteFile(source, seeds(t, ".db")[1], 0o600); err != nil {
		t.Fatal(err)
	}
	o := RestoreOptions{Source: source, SkipHashCheck: true, Members: []RestoreMember{{Name: "m", Dir: dir, WALDir: wal}},
		InitialCluster: "m=http://127.0.0.1:1", Token: "t"}
	killed(t, o, 1)
	if err := os.RemoveAll(wal); err != nil {
		t.Fatal(err)
	}
	if _, err := Restore(t.Context(), o, nil); err != nil {
		t.Fatal(err)
	}
	if d, err := Inspect(t.Context(), dir, wal); err != nil || !d.Log.OK || len(d.Damage) > 0 {
		t.Errorf("%+v %v", d, err)
	}
}

// TestBuildWithItsLogElsewhere holds the same of a recovery's builds.
func TestBuildWithItsLogElsewhere(t *testing.T) {
	image := filepath.Join(t.TempDir(), "image")
	if _, err := Salvage(t.Context(), layOut(t, seeds(t, ".db")[1], seeds(t, ".wal")[1]), image, nil); err != nil {
		t.Fatal(err)
	}
	for name, prepare := range layouts() {
		root := t.TempDir()
		b := Build{Image: image, Dir: filepath.Join(root, "etcd"), WALDir: filepath.Join(root, "wal"), Name: "m",
			PeerURLs: []string{"http://127.0.0.1:1"}, InitialCluster: "m=http://127.0.0.1:1", Token: "t"}
		prepare(t, b.Dir, b.WALDir)
		first, err := BuildMember(t.Context(), b, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if again, err := BuildMember(t.Context(), b, nil); err != nil || again.Revision != first.Revision {
			t.Errorf("%s, repeated: %+v %v", name, again, err)
		}
		if d, err := Inspect(t.Context(), b.Dir, b.WALDir); err != nil || !d.Log.OK || len(d.Damage) > 0 {
			t.Errorf("%s: %+v %v", name, d, err)
		}
	}
}

// TestPathsAreBytes: a path need not be UTF-8, and the notes that lie there are
// found again.
func TestPathsAreBytes(t *testing.T) {
	root := filepath.Join(t.TempDir(), "d\xff\xfe")
	if err := os.Mkdir(root, 0o700); err != nil {
		t.Fatal(err)
	}
	image := filepath.Join(root, "image")
	s := layOut(t, seeds(t, ".db")[1], seeds(t, ".wal")[1])
	for range 2 {
		if r, err := Salvage(t.Context(), s, image, nil); err != nil || r.Image != image {
			t.Fatalf("%+v %v", r, err)
		}
	}
	l, err := Land(t.Context(), image, Arrived{}, func(_, _ []byte) {})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Keep(); err != nil {
		t.Fatal(err)
	}
	if again, ok := LandedAt(image); !ok || again.Path != image || again.Snapshot.Path != image {
		t.Errorf("what was found of %q is not believed: %+v", image, again)
	}
	b := Build{Image: image, Dir: filepath.Join(root, "built"), WALDir: filepath.Join(root, "log"), Name: "m",
		PeerURLs: []string{"http://127.0.0.1:1"}, InitialCluster: "m=http://127.0.0.1:1", Token: "t"}
	for range 2 {
		if r, err := BuildMember(t.Context(), b, nil); err != nil || r.Dir != b.Dir {
			t.Errorf("%+v %v", r, err)
		}
	}
	o := RestoreOptions{Source: image, Members: []RestoreMember{{Name: "m", Dir: filepath.Join(root, "etcd"), WALDir: filepath.Join(root, "wal")}},
		InitialCluster: "m=http://127.0.0.1:1", Token: "t"}
	killed(t, o, 2)
	if r, err := Restore(t.Context(), o, nil); err != nil || r.Members[0].Dir != o.Members[0].Dir {
		t.Errorf("interrupted: %+v %v", r, err)
	}
}
