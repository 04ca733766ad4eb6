package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/demo/loopback"
	"github.com/salvor-project/salvor/test/wait"
)

// templates is the directory of the clusters that labs are copied from.
var templates string

// Every template has this many keys with the prefix "before". Its snapshot lacks the last lateKeys
// of them.
const (
	keys     = 120
	lateKeys = 20
)

// template is a cluster that is filled and killed once, and then copied by all tests of a stage.
type template struct {
	dir   string
	ports *loopback.Reservation
}

// templateOf fills a cluster of n members, saves a snapshot and kills it.
func templateOf(t *testing.T, n int) template {
	t.Helper()
	made := stageOf(t)
	if tm, ok := made[n]; ok {
		return tm
	}
	ports, err := loopback.Reserve(2 * n)
	must(t, err)
	tm := template{dir: filepath.Join(templates, fmt.Sprint(ports.Ports[0])), ports: ports}
	must(t, os.MkdirAll(tm.dir, 0o700))
	l := newLab(t, tm.dir, n, tm.ports.Ports)
	l.issueCertificates()
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	l.put("m1", "before", keys-lateKeys)
	_, err = l.dial("m1").SaveSnapshot(wait.Context(t), filepath.Join(l.snapshots(), "good.db"), nil)
	must(t, err)
	for i := keys - lateKeys; i < keys; i++ {
		_, err := l.dial("m1").PutAndWatch(wait.Context(t), fmt.Sprintf("/registry/configmaps/default/before-%03d", i), "before", time.Hour)
		must(t, err)
	}
	l.kill(l.names()...)
	spare, err := filepath.Glob(filepath.Join(tm.dir, "*", "etcd", "member", "wal", "*.tmp"))
	must(t, err)
	for _, path := range spare { // etcd recreates these preallocated files
		must(t, os.Remove(path))
	}
	made[n] = tm
	return tm
}

// labOf copies the template of n members. All members are stopped and all disks are intact. The
// snapshot is not copied; see snapshot.
func labOf(t *testing.T, n int) *lab {
	t.Helper()
	return labIn(t, t.TempDir(), n)
}

func labIn(t *testing.T, dir string, n int) *lab {
	t.Helper()
	tm := templateOf(t, n)
	l := newLab(t, dir, n, tm.ports.Ports)
	copyAll(t, filepath.Join(tm.dir, "pki"), l.pki)
	for _, x := range l.nodes {
		copyAll(t, filepath.Join(tm.dir, x.name, "etcd"), x.dataDir)
	}
	return l
}

// copyAll makes a sparse copy of a tree, because most of a WAL file is only preallocated.
func copyAll(t *testing.T, from, to string) {
	t.Helper()
	if out, err := exec.Command("cp", "-a", "--sparse=always", from, to).CombinedOutput(); err != nil {
		t.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

// snapshot returns the content of the template's intact snapshot.
func snapshot(t *testing.T, n int) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(templateOf(t, n).dir, "snapshots", "good.db"))
	must(t, err)
	return b
}

// lose moves data dirs away and returns their new paths.
func (l *lab) lose(names ...string) map[string]string {
	l.t.Helper()
	gone := map[string]string{}
	for _, name := range names {
		n := l.node(name)
		gone[name] = filepath.Join(l.dir, "gone-"+name)
		must(l.t, os.Rename(n.dataDir, gone[name]))
	}
	return gone
}
