package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/ports"
)

// wantOldFilesUnchanged checks that no existing file has changed. The only new files allowed are
// those that Salvor has started to build.
func (l *lab) wantOldFilesUnchanged(before map[string]string) {
	l.t.Helper()
	now := l.dataTree()
	for path := range now {
		if _, was := before[path]; !was && strings.Contains(path, ".salvor-") {
			delete(now, path)
		}
	}
	wantUnchanged(l.t, before, now)
}

// The data dir contains files that do not belong to etcd.
func TestIntegrationUnrelatedFilesInDataDir(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.lose("m2", "m3")
	l.write()
	photo := filepath.Join(l.node("m2").dataDir, "photos", "cat.jpg")
	must(t, os.MkdirAll(filepath.Dir(photo), 0o700))
	must(t, os.WriteFile(photo, []byte("a cat"), 0o600))
	before := l.dataTree()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 3, l.node("m2").dataDir, "do not belong to etcd", "correct dataDir in salvor.yaml")
	wantUnchanged(t, before, l.dataTree())
}

// When a data dir is a symbolic link, the new data must be stored on the disk that it points to.
func TestIntegrationLinkedDataDir(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.lose("m2", "m3")
	l.write()
	link, disk := l.node("m1").dataDir, filepath.Join(l.dir, "disk")
	must(t, os.Rename(link, disk))
	must(t, os.Symlink(disk, link))
	was := tree(t, disk+"/member")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	if to, err := os.Readlink(link); err != nil || to != disk {
		t.Errorf("the link points to %q (%v), want %q", to, err, disk)
	}
	wantSameTree(t, was, disk+"/member", filepath.Join(disk, "member.salvor-"+filepath.Base(l.lastCase())))
	if _, err := os.Stat(filepath.Join(disk, "member", "snap", "db")); err != nil {
		t.Error(err)
	}
}

// separateWAL returns a stopped cluster whose members have separate WAL directories. Only m1 still
// has its data.
func separateWAL(t *testing.T) *lab {
	t.Helper()
	l := labOf(t, 3)
	for _, n := range l.nodes {
		n.walDir = filepath.Join(filepath.Dir(n.dataDir), "wal")
		must(t, os.Rename(filepath.Join(n.dataDir, "member", "wal"), n.walDir))
	}
	l.lose("m2", "m3")
	for _, name := range []string{"m2", "m3"} {
		must(t, os.Rename(l.node(name).walDir, filepath.Join(l.dir, "gone-wal-"+name)))
	}
	l.write()
	return l
}

// The WAL directory and the data dir are replaced together, and rolled back together.
func TestIntegrationSeparateWAL(t *testing.T) {
	t.Parallel()
	l := separateWAL(t)
	n := l.node("m1")
	data, wal := tree(t, n.dataDir), tree(t, n.walDir)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	if !l.has("m3", "before", keys-1) {
		t.Error("m3 lacks the last write")
	}
	l.kill(l.names()...)
	l.salvor("rollback", l.lastCase(), "--accept-loss", "unknown").want(t, 0)
	wantUnchanged(t, data, tree(t, n.dataDir))
	wantUnchanged(t, wal, tree(t, n.walDir))
	if diff := tree(t, l.node("m2").dataDir, l.node("m2").walDir); len(diff) != 2 {
		t.Errorf("m2 has files after the rollback, want none: %v", diff)
	}
}

// Salvor cannot store its lock and its case on one host.
func TestIntegrationStateDirIsAFile(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.lose("m2", "m3")
	l.node("m2").stateDir = filepath.Join(l.dir, "state-m2")
	must(t, os.WriteFile(l.node("m2").stateDir, nil, 0o600))
	l.write()
	before := l.dataTree()
	r := l.salvor("recover", "--accept-loss", "unknown")
	r.want(t, 1, "h-m2", l.node("m2").stateDir)
	wantUnchanged(t, before, l.dataTree())
}

// An error in salvor.yaml is reported with its location, and nothing on the hosts is touched.
func TestIntegrationBadConfiguration(t *testing.T) {
	t.Parallel()
	l := newLab(t, t.TempDir(), 3, ports.Several(t, 6))
	l.write()
	good, err := os.ReadFile(l.salvorYAML())
	must(t, err)
	for name, c := range map[string]struct{ text, says string }{
		"unknown field": {string(good) + "\nsnapshot: []\n", "snapshot"},
		"not yaml":      {"cluster: [\n", "invalid YAML"},
		"empty":         {"", "the file is empty"},
		"no such host":  {strings.Replace(string(good), "host: h-m2", "host: h-m9", 1), "h-m9"},
	} {
		t.Run(name, func(t *testing.T) {
			must(t, os.WriteFile(l.salvorYAML(), []byte(c.text), 0o600))
			before := l.dataTree()
			for _, command := range []string{"diagnose", "recover"} {
				l.salvor(command).want(t, 1, l.salvorYAML()+":", c.says)
			}
			wantUnchanged(t, before, l.dataTree())
		})
	}
}
