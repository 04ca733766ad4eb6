package install

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/engine/run/internal/selinux"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/setup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestReplacedFileKeepsOwnerAndLabel(t *testing.T) {
	const label, uid, gid = "system_u:object_r:net_conf_t:s0\x00", 4711, 4712
	data := []byte("new")
	for name, replace := range map[string]func(path, aside string) error{
		"SetVersion": func(path, aside string) error {
			return SetVersion(setup.Item{Name: path, Data: data, Mode: 0o644, UID: uid, GID: gid}, aside)
		},
		"Rewrite": func(path, aside string) error { return Rewrite(path, data, filepath.Join(aside, "old")) },
		"Replace": func(path, aside string) error { return Replace(path, data, time.Time{}, false, aside) },
		"Put": func(path, aside string) error {
			if err := Stage([]bundle.File{{Data: data}}, aside); err != nil {
				return err
			}
			e := hostfiles.Entry{Path: path, SHA256: hostfiles.Digest(data), Mode: 0o644, UID: uid, GID: gid, Replace: true}
			_, err := Put([]hostfiles.Entry{e}, aside, aside, func(int) {})
			return err
		},
	} {
		path := filepath.Join(t.TempDir(), "resolv.conf")
		if err := os.WriteFile(path, []byte("old"), 0o644); err != nil {
			t.Fatal(err)
		}
		if os.Chown(path, uid, gid) != nil || unix.Lsetxattr(path, "security.selinux", []byte(label), 0) != nil {
			t.Skip("only root may give files away, and a context where the file system keeps one")
		}
		if err := replace(path, t.TempDir()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if u, g := ownerOf(info); u != uid || g != gid || string(selinux.Label(path)) != label || read(t, path) != "new" {
			t.Errorf("%s: got %q of %d:%d with %q, want the new content of %d:%d with %q", name, read(t, path), u, g, selinux.Label(path), uid, gid, label)
		}
	}
}
