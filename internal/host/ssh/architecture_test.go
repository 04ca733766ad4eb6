package ssh

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

// macInstallation returns a macOS binary in root/bin, as it is started through a link elsewhere.
func macInstallation(t *testing.T) (b *Binary, root string) {
	t.Helper()
	root, link := t.TempDir(), t.TempDir()+"/salvor"
	if err := exec.Command("install", "-D", "/dev/null", root+"/bin/salvor").Run(); err != nil {
		t.Fatal(err)
	}
	symlink(t, root+"/bin/salvor", link)
	b = NewBinary(link)
	b.platform = "darwin/" + runtime.GOARCH
	return b, root
}

func symlink(t *testing.T, target, link string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(link), 0o700), os.Symlink(target, link)); err != nil {
		t.Fatal(err)
	}
}

func TestIntegrationHostGetsTheNodeBinary(t *testing.T) {
	t.Parallel()
	const name = "salvor-linux-" + runtime.GOARCH
	b, root := macInstallation(t)
	o := optionsFor(sshtest.Start(t), t.TempDir())
	o.Binary = b
	checkError(t, "without it", start(t, newTransport(t, o)), ErrPlatform, name+" is not in "+root+"/bin", "make node-binaries")
	symlink(t, "/proc/self/exe", root+"/lib/salvor/"+name)
	for _, uploads := range []bool{true, false} {
		m := newTransport(t, o)
		dial(t, m, o.StateDir)
		if got := m.Stats(); (got.Upload.Sent > 0) != uploads || got.Connections != 1 {
			t.Errorf("got %+v, want one connection, and an upload: %v", got, uploads)
		}
	}
}

func TestUnusableNodeBinary(t *testing.T) {
	b, _ := macInstallation(t)
	for target, want := range map[string]string{"/proc/self/exe": "is built for linux/" + runtime.GOARCH, "/bin/sh": "unusable", "/": "unusable"} {
		dir := t.TempDir()
		t.Setenv(nodeBinariesVariable, dir)
		symlink(t, target, dir+"/salvor-linux-s390x")
		_, err := b.forMachine("s390x")
		checkError(t, target, err, ErrPlatform, want, dir)
	}
}
