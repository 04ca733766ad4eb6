package diskspace

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestUsageNamesWhatFillsTheDisk(t *testing.T) {
	root := t.TempDir()
	write := func(path string, size int) {
		path = filepath.Join(root, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, bytes.Repeat([]byte{1}, size), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range manyFiles {
		write(fmt.Sprint("var/lib/kubelet/pods/a/", i), 0)
	}
	for i := range 20 {
		write(fmt.Sprint("var/log/pods/", i, "/0.log"), 64<<10)
	}
	write("var/lib/etcd/db", 4<<20)
	write("usr/bin/tool", 100<<10)
	skip := []string{filepath.Join(root, "var/lib/etcd")}
	for inodes, want := range map[bool]string{true: "var/lib/kubelet/pods/a", false: "var/log/pods"} {
		dirs := Usage(t.Context(), root, inodes, skip).Dirs
		if len(dirs) == 0 || dirs[0].Path != filepath.Join(root, want) || dirs[0].EmptyFiles != inodes {
			t.Errorf("inodes = %t: got %+v, want %s first", inodes, dirs, want)
		}
	}
}
