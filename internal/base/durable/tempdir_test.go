package durable_test

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/durable"
)

// TestMain lets the test binary act as the process that gets killed.
func TestMain(m *testing.M) {
	if dir := os.Getenv("SALVOR_SCRATCH_DIR"); dir != "" {
		path, _, err := durable.MakeTempDir(dir, "copy-")
		if err != nil {
			os.Exit(1)
		}
		_, _ = os.Stdout.WriteString(path + "\n") // read by the test
		_, _ = os.Stdin.Read(make([]byte, 1))     // until it is killed
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// startOwner starts a process that has a temporary directory in dir, with a file in it.
func startOwner(t *testing.T, dir string) (path string, kill func()) {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "SALVOR_SCRATCH_DIR="+dir)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close() })
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	lines.Scan()
	theirs := lines.Text()
	if err := os.WriteFile(filepath.Join(theirs, "db"), make([]byte, 100), 0o600); err != nil {
		t.Fatal(err)
	}
	return theirs, func() {
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // killed
	}
}

func there(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func TestSweepFindsLeftoversAnywhere(t *testing.T) {
	elsewhere, temp := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temp)
	theirs, kill := startOwner(t, elsewhere)
	kept := filepath.Join(elsewhere, "kept")
	done, err := durable.MakeTempDirAt(kept)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(durable.KeepTempDir(kept), done()); err != nil {
		t.Fatal(err)
	}
	if durable.Sweep(); !there(theirs) {
		t.Fatal("a directory that is in use was removed")
	}
	kill()
	if durable.Sweep(); there(theirs) || !there(kept) {
		t.Errorf("directory exists: killed process's %v, kept one %v; want false, true", there(theirs), there(kept))
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("got %v, %v in TMPDIR, want nothing", left, err)
	}
}

func TestMakeTempDirRemovesOnlyLeftovers(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir()) // no other test's sweep finds these directories
	theirs, kill := startOwner(t, dir)
	users := filepath.Join(dir, "copy-of-my-thesis")
	if err := os.Mkdir(users, 0o700); err != nil {
		t.Fatal(err)
	}
	early := filepath.Join(dir, "copy-12345") // killed before it was locked
	if err := os.Mkdir(early, 0o700); err != nil {
		t.Fatal(err)
	}
	ours, done, err := durable.MakeTempDir(dir, "copy-")
	if err != nil {
		t.Fatal(err)
	}
	if there(early) {
		t.Error("an empty leftover directory was not removed")
	}
	if !there(theirs) || !there(users) || !there(ours) {
		t.Fatal("a directory that is in use or unrelated was removed")
	}
	kill()
	_, done2, err := durable.MakeTempDir(dir, "copy-")
	if err != nil {
		t.Fatal(err)
	}
	if there(theirs) || !there(users) || !there(ours) {
		t.Errorf("directory exists: killed process's %v, user's %v, ours %v; want false, true, true", there(theirs), there(users), there(ours))
	}
	for _, d := range []func() error{done, done2} {
		if err := d(); err != nil {
			t.Error(err)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("left: %v, %v", left, err)
	}
}
