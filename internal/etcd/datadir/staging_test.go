package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// mountDisk mounts a file system at path, like a dedicated WAL disk. Without permission to mount,
// it creates a directory that looks like one.
func mountDisk(t *testing.T, path string) {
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

// layouts returns functions that prepare each possible state of the target directories.
func layouts() map[string]func(t *testing.T, dir, wal string) {
	mkdir := func(t *testing.T, path string) {
		t.Helper()
		if err := os.Mkdir(path, 0o750); err != nil {
			t.Fatal(err)
		}
	}
	return map[string]func(t *testing.T, dir, wal string){
		"nothing there":          func(*testing.T, string, string) {},
		"an empty WAL directory": func(t *testing.T, _, wal string) { mkdir(t, wal) },
		"two empty directories":  func(t *testing.T, dir, wal string) { mkdir(t, dir); mkdir(t, wal) },
		"a disk for the WAL":     func(t *testing.T, _, wal string) { mountDisk(t, wal) },
		"a disk for each":        func(t *testing.T, dir, wal string) { mountDisk(t, dir); mountDisk(t, wal) },
	}
}

// TestRestoreWithSeparateWALDir restores into every layout, also after an interruption between
// moving the WAL and the data dir.
func TestRestoreWithSeparateWALDir(t *testing.T) {
	for name, prepare := range layouts() {
		for moved := -1; moved <= 2; moved++ { // parts already moved when it was interrupted; -1 means no interruption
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
				interruptRestore(t, o, moved)
			}
			if _, err := Restore(t.Context(), o, nil); err != nil {
				t.Errorf("%s, %d: %v", name, moved, err)
				continue
			}
			d, err := Inspect(t.Context(), dir, wal)
			if err != nil || !d.DB.OK || !d.Log.OK || len(d.Damage) > 0 {
				t.Errorf("%s, %d: got %+v, %v; want an intact data dir", name, moved, d, err)
			}
			if left, _ := filepath.Glob(filepath.Join(root, "*", ".salvor*")); len(left) > 0 {
				t.Errorf("%s, %d: left behind: %v", name, moved, left)
			}
			if _, err := Restore(t.Context(), o, nil); err == nil {
				t.Errorf("%s, %d: a second restore overwrote the result, want an error", name, moved)
			}
		}
	}
}

// interruptRestore runs a restore until the given number of its parts have been moved into place.
func interruptRestore(t *testing.T, o RestoreOptions, moved int) {
	t.Helper()
	w, err := newRestorer(o)
	if err != nil {
		t.Fatal(err)
	}
	source, err := w.sourceFingerprint()
	if err != nil {
		t.Fatal(err)
	}
	if err := w.write(t.Context(), func(int64, int64) {}); err != nil {
		t.Fatal(err)
	}
	s := w.stages[0]
	if err := writeJSON(s.note, restoreNote{source, w.opts, w.result}); err != nil {
		t.Fatal(err)
	}
	for _, p := range s.parts[:min(moved, len(s.parts))] {
		if err := p.moveIntoPlace(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRestoreWithWALInsideDataDir checks that, as with etcdutl, the WAL directory may be inside the
// data dir, whichever of the two already exists.
func TestRestoreWithWALInsideDataDir(t *testing.T) {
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
					interruptRestore(t, o, moved)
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

// TestRestoreRejectsOccupiedTargets checks that obstacles are reported before anything is written.
func TestRestoreRejectsOccupiedTargets(t *testing.T) {
	db := seeds(t, ".db")[1]
	for name, c := range map[string]struct{ dir, wal, make, link, want string }{
		"a file":                          {dir: "d", wal: "source", want: "not a directory"},
		"a link to nothing":               {dir: "d", wal: "w", link: "w", want: "create that directory first"},
		"foreign files":                   {dir: "d", wal: "w", make: "w/mine/x", want: "not empty"},
		"a data dir in its WAL directory": {dir: "w/d", wal: "w", want: "must contain only its WAL"},
		"directories without a member":    {dir: "d", make: "d/member/wal", want: "d/member already exists but contains no data"},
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
			t.Errorf("%s: got error %v and files %v, want %q and files %v", name, err, after, c.want, before)
		}
	}
}

// TestRestoreStartsOverIfWALWasRemoved checks that an interrupted restore is not considered
// complete once its WAL is gone.
func TestRestoreStartsOverIfWALWasRemoved(t *testing.T) {
	root := t.TempDir()
	dir, wal := filepath.Join(root, "etcd"), filepath.Join(root, "wal")
	source := filepath.Join(root, "source")
	if err := os.WriteFile(source, seeds(t, ".db")[1], 0o600); err != nil {
		t.Fatal(err)
	}
	o := RestoreOptions{Source: source, SkipHashCheck: true, Members: []RestoreMember{{Name: "m", Dir: dir, WALDir: wal}},
		InitialCluster: "m=http://127.0.0.1:1", Token: "t"}
	interruptRestore(t, o, 1)
	if err := os.RemoveAll(wal); err != nil {
		t.Fatal(err)
	}
	if _, err := Restore(t.Context(), o, nil); err != nil {
		t.Fatal(err)
	}
	if d, err := Inspect(t.Context(), dir, wal); err != nil || !d.Log.OK || len(d.Damage) > 0 {
		t.Errorf("got %+v, %v; want an intact WAL", d, err)
	}
}

// TestBuildWithSeparateWALDir checks the same layouts with BuildMember.
func TestBuildWithSeparateWALDir(t *testing.T) {
	image := filepath.Join(t.TempDir(), "image")
	if _, err := Salvage(t.Context(), writeSource(t, seeds(t, ".db")[1], seeds(t, ".wal")[1]), image, nil); err != nil {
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
			t.Errorf("%s, repeated: got %+v, %v; want the first result", name, again, err)
		}
		if d, err := Inspect(t.Context(), b.Dir, b.WALDir); err != nil || !d.Log.OK || len(d.Damage) > 0 {
			t.Errorf("%s: got %+v, %v; want an intact WAL", name, d, err)
		}
	}
}

// TestNonUTF8Paths checks that the JSON notes are still recognized if their paths are not valid UTF-8.
func TestNonUTF8Paths(t *testing.T) {
	root := filepath.Join(t.TempDir(), "d\xff\xfe")
	if err := os.Mkdir(root, 0o700); err != nil {
		t.Fatal(err)
	}
	image := filepath.Join(root, "image")
	s := writeSource(t, seeds(t, ".db")[1], seeds(t, ".wal")[1])
	for range 2 {
		if r, err := Salvage(t.Context(), s, image, nil); err != nil || r.Image != image {
			t.Fatalf("%+v %v", r, err)
		}
	}
	l, err := VerifyReceived(t.Context(), image, func(_, _ []byte) {})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Save(); err != nil {
		t.Fatal(err)
	}
	if again, ok := LoadVerified(image); !ok || again.Path != image || again.Snapshot.Path != image {
		t.Errorf("%q: got %+v, want the cached result", image, again)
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
	interruptRestore(t, o, 2)
	if r, err := Restore(t.Context(), o, nil); err != nil || r.Members[0].Dir != o.Members[0].Dir {
		t.Errorf("interrupted: %+v %v", r, err)
	}
}
