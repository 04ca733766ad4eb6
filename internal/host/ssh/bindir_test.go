package ssh

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
)

func TestIntegrationUnusableStateDirectory(t *testing.T) {
	t.Parallel()
	for option, want := range map[string]string{"size=16m": "not enough free space", "ro": "cannot create", "noexec": "noexec", "nr_inodes=2": "cannot write"} {
		state, tmp, target := t.TempDir(), t.TempDir(), t.TempDir()
		o := smallOptions(t, sshtest.StartIsolated(t, "mount -t tmpfs -o "+option+" tmpfs "+state), nil)
		o.StateDir, o.SpareDirs = state, []string{tmp + "/link", tmp + "/foreign", tmp + "/spare"}
		if err := errors.Join(os.Symlink(target, tmp+"/link"), os.Mkdir(tmp+"/foreign", 0o700), os.Chown(tmp+"/foreign", 1, 1)); err != nil {
			t.Fatal(err)
		}
		for _, uploads := range []bool{true, false} {
			m := newTransport(t, o)
			checkRunsAsRoot(t, m)
			got := m.Stats().Upload
			checkError(t, option, got.Displaced, nil, want)
			if filepath.Dir(got.Path) != tmp+"/spare" || (got.Sent > 0) != uploads {
				t.Errorf("%s: got %+v, want the spare directory, and an upload: %v", option, got, uploads)
			}
		}
		o.StateDir = t.TempDir()
		checkRunsAsRoot(t, newTransport(t, o))
		if got := fileNames(t, tmp); got != "foreign link" {
			t.Errorf("with a usable state directory: got %q, want the spare one removed", got)
		}
	}
}

func TestIntegrationUploadRemovesUnusedBinaries(t *testing.T) {
	t.Parallel()
	o := smallOptions(t, sshtest.Start(t), nil)
	const old, busy = "salvor-000000000000", "salvor-111111111111"
	kept := map[string]bool{old: false, old + ".part": false, old + ".bad.X": false, old + ".part.X": true, busy: true, "mine": true}
	for name := range kept {
		if err := exec.Command("install", "-D", "/bin/sleep", o.binDir()+"/"+name).Run(); err != nil {
			t.Fatal(err)
		}
		backdate(t, o.binDir()+"/"+name)
	}
	running := exec.CommandContext(t.Context(), o.binDir()+"/"+busy, "600")
	if err := errors.Join(running.Start(), start(t, newTransport(t, o))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = running.Wait() })
	for name, want := range kept {
		if _, err := os.Stat(o.binDir() + "/" + name); (err == nil) != want {
			t.Errorf("%s: %v; want it kept: %v", name, err, want)
		}
	}
}

// backdate sets the access time of the files that match a pattern to two hours ago.
func backdate(t *testing.T, pattern string) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	for _, path := range paths {
		if err := os.Chtimes(path, time.Now().Add(-2*time.Hour), time.Time{}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestIntegrationUploadBetweenTheSessionsOfAnotherVersion(t *testing.T) {
	t.Parallel()
	o := smallOptions(t, sshtest.Start(t), nil)
	o.Limits.Linger = time.Hour
	run := func(m *Transport) {
		t.Helper()
		if err := start(t, m); err != nil {
			t.Fatal(err)
		}
	}
	uploadVersion := func(version string) {
		other, file := o, t.TempDir()+"/salvor"
		fakeProgram(t, file, smallSalvor+version)
		other.Binary = NewBinary(file)
		run(newTransport(t, other))
	}
	run(newTransport(t, o))
	backdate(t, o.binDir()+"/*")
	m := newTransport(t, o)
	run(m)
	uploadVersion("2")
	if _, err := os.Stat(m.Stats().Upload.Path); err != nil {
		t.Fatalf("the binary that was just used is gone: %v", err)
	}

	backdate(t, o.binDir()+"/*")
	m.mu.Lock()
	m.conns[m.current].verified = time.Now().Add(-2 * time.Hour)
	m.mu.Unlock()
	uploadVersion("3")
	run(m)
	if got := m.Stats(); got.Upload.Sent == 0 || got.Connections != 1 {
		t.Errorf("two hours later: got %+v, want another upload on the same connection", got)
	}
}

func TestIntegrationLockOnUnusableDiskSaysWhatToDo(t *testing.T) {
	t.Parallel()
	spare := t.TempDir() + "/spare"
	for option, want := range map[string]string{"size=64k": "is full: free at least", "ro": "is read-only", "nr_inodes=2": "has no free inodes"} {
		disk := t.TempDir()
		s := sshtest.StartIsolated(t, "mount -t tmpfs -o "+option+" tmpfs "+disk+"; head -c 1M /dev/zero >"+disk+"/filler || true")
		o := optionsFor(s, disk+"/lib/salvor")
		o.SpareDirs = []string{spare}
		err := dial(t, newTransport(t, o), o.StateDir).Lock(t.Context(), transport.NewOwner("case"))
		checkError(t, option, err, nil, "at "+disk+" "+want, "stateDir")
	}
}
