package unitfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestAll covers the precedence of directories and drop-ins, templates, links and masks.
func TestAll(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"lib/systemd/system/a.service":                              "ExecStart=/hidden",
		"etc/systemd/system/a.service":                              "ExecStart=/a $X $Y\nEnvironmentFile=/env/*",
		"lib/systemd/system/a.service.d/10.conf":                    "Environment=X=first",
		"etc/systemd/system/a.service.d/20.conf":                    "Environment=X=last",
		"lib/systemd/system/a.service.d/20.conf":                    "Environment=X=hidden",
		"env/1":                                                     "Y=file",
		"lib/systemd/system/b@.service":                             "ExecStart=/bin/sh -c 'exec etcd --name %i'",
		"etc/systemd/system/multi-user.target.wants/b@main.service": "-> /lib/systemd/system/b@.service",
		"etc/systemd/system/linked.service":                         "-> /opt/unit",
		"opt/unit":                                                  "ExecStart=/linked %H",
		"etc/systemd/system/masked.service":                         "-> /dev/null",
		"lib/systemd/system/masked.service.d/10.conf":               "ExecStart=/masked",
	} {
		path := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			err = errors.Join(err, os.Symlink(target, path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte("[Service]\n"+text+"\n"), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	all, err := All(root, "host")
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, u := range all {
		got[u.Name] = strings.Join(u.Command(), " ")
	}
	want := map[string]string{"a.service": "/a last file", "b@main.service": "etcd --name main", "linked.service": "/linked host", "masked.service": ""}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("commands (-want +got):\n%s", diff)
	}
}
