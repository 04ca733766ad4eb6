package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

// The first diagnosis over SSH writes only the salvor binary to the hosts, and the second writes
// nothing. This holds for intact, damaged and missing data.
func TestIntegrationDiagnoseWritesOnlyItsBinary(t *testing.T) {
	t.Parallel()
	machine := sshtest.Start(t)
	l := labOf(t, 3)
	l.change = func(cfg *cluster.Config) {
		for i := range cfg.Hosts {
			h := &cfg.Hosts[i]
			h.Via, h.Address = cluster.ViaSSH, fmt.Sprintf("%s@%s:%d", machine.User, machine.Host, machine.Port)
			h.Identities, h.KnownHosts = []string{machine.Identity}, machine.KnownHosts
		}
	}
	l.write()
	l.kill("m1", "m2", "m3")
	l.lose("m2")
	db := filepath.Join(l.node("m3").dataDir, "member", "snap", "db")
	must(t, os.Truncate(db, 20_000))
	roots := []string{l.snapshots(), l.pki, machine.Dir}
	for _, n := range l.nodes {
		roots = append(roots, filepath.Dir(n.dataDir))
	}
	before := fileStates(t, roots)
	d := l.diagnose(unhurried()...)
	if d.state("m1") != "stopped" || d.state("m2") != "lost" {
		t.Errorf("got %+v, want m1 stopped and m2 lost", d)
	}
	after := fileStates(t, roots)
	for path, how := range after {
		for _, n := range l.nodes {
			program := strings.HasPrefix(path, filepath.Join(n.stateDir, "bin", "salvor-"))
			if program || path == n.stateDir || path == filepath.Join(n.stateDir, "bin") {
				delete(after, path)
			}
			if program && !strings.HasPrefix(how, "-rwx------") {
				t.Errorf("%s is %s", path, how)
			}
			if path == filepath.Dir(n.stateDir) { // creating the state directory changes its parent's mtime
				before[path] = how
			}
		}
	}
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("the first diagnosis left (-before +after):\n%s", diff)
	}
	before = fileStates(t, roots)
	l.diagnose(unhurried()...)
	if diff := cmp.Diff(before, fileStates(t, roots)); diff != "" {
		t.Errorf("the second diagnosis left (-before +after):\n%s", diff)
	}
}

// fileStates returns the mode, size and modification time of everything below the roots.
func fileStates(t *testing.T, roots []string) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, root := range roots {
		must(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err != nil {
				return err
			}
			out[path] = fmt.Sprintf("%s, %d bytes, %s", info.Mode(), info.Size(), info.ModTime())
			return nil
		}))
	}
	return out
}
