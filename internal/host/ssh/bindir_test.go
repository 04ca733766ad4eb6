package ssh

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

func TestUnusableStateDirectory(t *testing.T) {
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

func TestUploadRemovesUnusedBinaries(t *testing.T) {
	t.Parallel()
	o := smallOptions(t, sshtest.Start(t), nil)
	const old, busy = "salvor-000000000000", "salvor-111111111111"
	kept := map[string]bool{old: false, "." + old: false, old + ".part": false, old + ".bad.X": false, old + ".part.X": true, busy: true, "mine": true}
	for name := range kept {
		if err := exec.Command("install", "-D", "/bin/sleep", o.binDir()+"/"+name).Run(); err != nil {
			t.Fatal(err)
		}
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
