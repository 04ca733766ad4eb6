package local

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/test/hang"
)

// TestHungDiskHidesOnlyItsOwnFacts checks that an observation finishes in time, with every fact that
// could be read.
func TestHungDiskHidesOnlyItsOwnFacts(t *testing.T) {
	dir := t.TempDir()
	places := filepath.Join(dir, "b")
	if err := os.Mkdir(places, 0o700); err != nil {
		t.Fatal(err)
	}
	m := cluster.Member{Name: "m", Host: "h", DataDir: filepath.Join(dir, "d"), ClientURLs: []string{"http://127.0.0.1:1"},
		Certificates: cluster.MemberCertificates{Server: hang.File(t, filepath.Join(dir, "server.crt"))},
		Run:          cluster.Supervisor{Process: &cluster.Process{Log: hang.File(t, filepath.Join(dir, "log"))}}}
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "h", Via: cluster.ViaChild}}, Members: []cluster.Member{m},
		Snapshots: []cluster.SnapshotPlace{{Host: "h", Path: hang.File(t, filepath.Join(places, "s.db"))}},
		Witnesses: []cluster.WitnessPlace{{Host: "h", Path: hang.File(t, filepath.Join(dir, "witness"))}}}
	hang.WithGrowingTimeouts(t, func(ctx context.Context) (wrong []string) {
		f := Observe(ctx, cfg, "h", "test")
		is := func(ok bool, format string, args ...any) {
			if !ok {
				wrong = append(wrong, fmt.Sprintf(format, args...))
			}
		}
		got := f.Members[0]
		is(f.Reached.OK && got.Disk.OK && got.Process.OK && got.Space.OK,
			"facts that do not hang are missing: disk %+v, process %+v, space %+v", got.Disk, got.Process, got.Space)
		is(len(got.Certificates) == 1 && !got.Certificates[0].OK && got.Certificates[0].Why == probe.NotFinished, "certificates: %+v", got.Certificates)
		is(len(f.Witnesses) == 1 && f.Witnesses[0].Revision.Why == probe.NotFinished, "witnesses: %+v", f.Witnesses)
		is(len(f.Node.Logs) == 1 && f.Node.Logs[0].Signs.Why == probe.NotFinished, "logs: %+v", f.Node.Logs)
		is(len(f.Snapshots) == 1 && !f.Snapshots[0].DB.OK && f.Snapshots[0].DB.Why != "", "snapshots: %+v", f.Snapshots)
		return wrong
	})
}

// TestEvidenceSkipsHangingFile checks that one unreadable file does not prevent collecting the others.
func TestEvidenceSkipsHangingFile(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	if err := os.RemoveAll(m.underRoot("/etc/fstab")); err != nil {
		t.Fatal(err)
	}
	hang.File(t, m.underRoot("/etc/fstab"))
	hang.WithGrowingTimeouts(t, func(ctx context.Context) (wrong []string) {
		got := map[string]string{}
		for _, f := range m.evidence(ctx) {
			got[f.Name] = string(f.Data)
		}
		if got["fstab.txt"] != probe.NotFinished+"\n" || got["mounts.txt"] == "" || len(got["files/etc/kubernetes/manifests/kube-apiserver.yaml"]) < 20 {
			wrong = append(wrong, fmt.Sprintf("fstab %q, mounts %q, of %d files", got["fstab.txt"], got["mounts.txt"], len(got)))
		}
		return wrong
	})
}

// TestCutOff checks that a probe with no time left is reported as cut off, not as failed.
func TestCutOff(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	m := cluster.Member{Name: "m", Host: "h", DataDir: filepath.Join(t.TempDir(), "d"), ClientURLs: []string{"http://127.0.0.1:1"}}
	f := Observe(ctx, cluster.Config{Hosts: []cluster.Host{{Name: "h", Via: cluster.ViaChild}}, Members: []cluster.Member{m}}, "h", "test")
	if got := f.Members[0]; got.Live.Why != cluster.CutOff || got.Disk.OK || got.Disk.Why != cluster.CutOff {
		t.Errorf("live %+v, disk %+v", got.Live, got.Disk)
	}
}
