package snapshots_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/observe/snapshots"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/hang"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// snapshotSource is a single etcd from which snapshots are saved.
type snapshotSource struct {
	t      *testing.T
	dir    string
	client *clientv3.Client
	cfg    cluster.Config
	stop   func()
}

func newSnapshotSource(t *testing.T) *snapshotSource {
	t.Helper()
	s := &snapshotSource{t: t, dir: t.TempDir()}
	client, peer := fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t)), fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t))
	s.cfg = cluster.Config{Hosts: []cluster.Host{{Name: "h", Via: cluster.ViaChild}}, Members: []cluster.Member{{Name: "m", Host: "h",
		DataDir: filepath.Join(s.dir, "etcd"), ClientURLs: []string{client}, PeerURLs: []string{peer}, Run: cluster.Supervisor{Process: &cluster.Process{Command: []string{"etcd"}}}}}}
	p := exec.Command(etcds.Path(t, etcds.V3_7), "--name=m", "--data-dir="+s.cfg.Members[0].DataDir, "--listen-client-urls="+client, "--advertise-client-urls="+client,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=m="+peer, "--unsafe-no-fsync", "--log-outputs=/dev/null")
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	ended := false
	s.stop = func() {
		if !ended {
			ended = true
			_ = p.Process.Kill()
			_ = p.Wait()
		}
	}
	t.Cleanup(func() { s.stop() })
	var err error
	if s.client, err = clientv3.New(clientv3.Config{Endpoints: []string{client}, Logger: zap.NewNop()}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.client.Close() })
	return s
}

// save writes one key and saves a snapshot, with a modification time that is age in the past.
func (s *snapshotSource) save(path string, age time.Duration) string {
	s.t.Helper()
	ctx := wait.Context(s.t)
	if _, err := s.client.Put(ctx, "/registry/configmaps/default/c", `{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"c"}}`); err != nil {
		s.t.Fatal(err)
	}
	path = filepath.Join(s.dir, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	r, err := s.client.Snapshot(ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	defer r.Close()
	f, err := os.Create(path)
	if err == nil {
		_, err = io.Copy(f, r)
		_ = f.Close()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.age(path, age)
	return path
}

func (s *snapshotSource) age(path string, age time.Duration) {
	at := time.Now().Add(-age)
	if err := os.Chtimes(path, at, at); err != nil {
		s.t.Fatal(err)
	}
}

// addLocation configures a snapshot directory.
func (s *snapshotSource) addLocation(path string) {
	s.cfg.Snapshots = append(s.cfg.Snapshots, cluster.SnapshotPlace{Host: "h", Path: filepath.Join(s.dir, path)})
}

// facts observes the host with the given timeout. It also returns the snapshots by relative path.
func (s *snapshotSource) facts(budget time.Duration) (cluster.HostFacts, map[string]cluster.SnapshotFacts) {
	ctx, cancel := context.WithTimeout(s.t.Context(), budget)
	defer cancel()
	f := local.Observe(ctx, s.cfg, "h", "test")
	out := map[string]cluster.SnapshotFacts{}
	for _, snap := range f.Snapshots {
		rel, _ := filepath.Rel(s.dir, snap.Path)
		out[rel] = snap
	}
	return f, out
}

// TestIntegrationSnapshotSearch checks that each snapshot is found once, behind links, in dated directories and in
// link cycles, and that unrelated files are not reported as broken snapshots.
func TestIntegrationSnapshotSearch(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	s.save("volume/a.db", time.Hour)
	s.save("b/2026-12-17/snapshot.db", time.Minute)
	s.save("other/prod/cp-1/2026/12/17/03/c.db", time.Minute)
	for link, to := range map[string]string{"b/latest.db": "volume/a.db", "b/elsewhere": "other", "b/2026-12-17/round": "b", "b/nowhere.db": "gone", "b/notes.txt": "gone", "named": "unmounted"} {
		if err := os.Symlink(filepath.Join(s.dir, to), filepath.Join(s.dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{"b/README.md": "keep these", "b/2026-12-17/ca.tar": "x", "b/broken.db": strings.Repeat("x", 9000), "b/2026-12-17/broken.db": strings.Repeat("x", 9000)} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.addLocation("b")
	s.addLocation("named/etcd")
	f, got := s.facts(20 * time.Second)
	if x := got["b/nowhere.db"]; x.DB.Reason != cluster.ReasonDangling || !strings.Contains(x.DB.Why, filepath.Join(s.dir, "gone")) || x.Modified.IsZero() {
		t.Errorf("want the dangling link with its target and its time, got %+v", x)
	}
	if p := (snapshots.Host{Config: s.cfg, Name: "h"}).Locations(t.Context()); len(p) != 2 || !strings.Contains(p[1].Files.Why, filepath.Join(s.dir, "unmounted")) {
		t.Errorf("want the location behind a dangling link with its target, got %+v", p)
	}
	for _, name := range []string{"b/latest.db", "b/2026-12-17/snapshot.db", "b/elsewhere/prod/cp-1/2026/12/17/03/c.db"} {
		if x := got[name]; x.Trailer != cluster.TrailerGood || !x.DB.OK || x.DB.Value.Revision < 2 || x.Hazards.Value.Objects != 1 {
			t.Errorf("%s: %+v", name, x)
		}
	}
	for _, name := range []string{"b/broken.db", "b/2026-12-17/broken.db"} {
		if x, reported := got[name]; !reported || x.DB.OK {
			t.Errorf("%s: reported %v, %+v", name, reported, x)
		}
	}
	if len(f.Snapshots) != 6 {
		t.Errorf("got %d files, want 6: %+v", len(f.Snapshots), f.Snapshots)
	}
}

// TestIntegrationNewestSnapshotIsReadFirst checks that the observation finishes in time and has read the newest
// snapshot, even with many snapshots and a file that hangs.
func TestIntegrationNewestSnapshotIsReadFirst(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	old := s.save("b/old.db", 3*time.Hour)
	b, err := os.ReadFile(old)
	if err != nil {
		t.Fatal(err)
	}
	const many = 1500
	for i := range many {
		path := filepath.Join(s.dir, "b", fmt.Sprintf("0%04d.db", i))
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		s.age(path, 2*time.Hour+time.Duration(i)*time.Second)
	}
	s.save("b/zz-by-name.db", time.Hour)
	s.save("b/newest/s.db", time.Minute)
	hang.File(t, filepath.Join(s.dir, "b", "hanging.db"))
	s.addLocation("b")
	hang.WithGrowingTimeouts(t, func(ctx context.Context) (wrong []string) {
		end, _ := ctx.Deadline()
		f, got := s.facts(time.Until(end) - 200*time.Millisecond)
		if x := got["b/newest/s.db"]; x.Trailer != cluster.TrailerGood || !x.Hazards.OK {
			wrong = append(wrong, fmt.Sprintf("the newest of %d: %+v", len(got), x))
		}
		if len(f.Members) != 1 || !f.Members[0].Live.OK {
			wrong = append(wrong, fmt.Sprintf("the member: %+v", f.Members))
		}
		if len(f.Snapshots) != many+3 {
			wrong = append(wrong, fmt.Sprintf("got %d snapshots, want %d", len(f.Snapshots), many+3))
		}
		return wrong
	})
}
