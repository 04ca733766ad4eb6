package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// newBackupOnlyFixture returns a cluster with a vault and a snapshot directory, but no WAL shipping.
func newBackupOnlyFixture(t *testing.T) *shippingFixture {
	t.Helper()
	k := newVaultFixture(t)
	check(t, os.RemoveAll(k.cluster.SnapshotDir()))
	check(t, os.Mkdir(k.cluster.SnapshotDir(), 0o700))
	return newShippingFixture(k, func(c *cluster.Config) { c.Vault.Log.Every, c.Snapshots = 0, k.cluster.Config().Snapshots })
}

func (s *shippingFixture) putSome(prefix string) {
	for i := range 20 {
		s.put(fmt.Sprint(prefix, i), prefix)
	}
}

// renewLease writes what a scheduler would have written some time ago. It deletes the demo's other
// leases, because the newest lease dates the data.
func (s *shippingFixture) renewLease(ago time.Duration) {
	_, err := s.client.Delete(s.t.Context(), "/registry/leases/", clientv3.WithPrefix())
	check(s.t, err)
	s.put("/registry/leases/kube-system/kube-scheduler", fmt.Sprintf(`{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"kube-scheduler"},"spec":{"renewTime":%q}}`,
		time.Now().Add(-ago).UTC().Format("2006-01-02T15:04:05.000000Z")))
}

func (s *shippingFixture) snapshot() string {
	path, err := s.cluster.SaveSnapshot(s.t.Context(), "m1")
	check(s.t, err)
	return path
}

// TestIntegrationBackupNewerThanSurvivor loses all disks except that of a member that had been down.
func TestIntegrationBackupNewerThanSurvivor(t *testing.T) {
	for name, keep := range map[string]func(*shippingFixture){
		"in the vault": func(s *shippingFixture) { s.backUp(exit.OK) },
		"on the survivor's host": func(s *shippingFixture) {
			s.configure(func(c *cluster.Config) { c.Snapshots = []cluster.SnapshotPlace{{Host: "m3", Path: s.snapshot()}} })
		},
		"on another host": func(s *shippingFixture) { s.renewLease(0); s.snapshot() },
	} {
		t.Run(name, func(t *testing.T) {
			s := newBackupOnlyFixture(t)
			s.connect("m3")
			s.renewLease(time.Hour)
			s.putSome("all")
			check(t, s.cluster.Stop(t.Context())) // so that the db has everything in the WAL
			check(t, s.cluster.Start(t.Context()))
			check(t, s.cluster.Kill("m3"))
			s.connect("m1")
			s.putSome("later")
			keep(s)
			s.lose("m1", "m2")
			s.must(exit.Stopped, "recover", "--accept-loss", "0")
			s.must(exit.OK, "recover", "--accept-loss", "unknown").wantStdout(t, "a backup is newer than every surviving disk")
			s.connect()
			s.wantValue("later19", "later")
		})
	}
}

// TestIntegrationDisksOlderThanLastBackup reverts all three disks together, so that only the vault
// has the newer data.
func TestIntegrationDisksOlderThanLastBackup(t *testing.T) {
	s := newBackupOnlyFixture(t)
	check(t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(t, os.CopyFS(s.path("old", m), os.DirFS(s.cluster.DataDir(m))))
	}
	check(t, s.cluster.Start(t.Context()))
	s.putSome("later")
	id := s.backUp(exit.OK)
	check(t, s.cluster.KillAll())
	s.must(exit.OK, "plan").wantStdout(t, "Nothing is lost")
	s.lose(allMembers...)
	for _, m := range allMembers {
		check(t, errors.Join(os.Rename(s.path("old", m), s.cluster.DataDir(m)), os.Chmod(s.cluster.DataDir(m), 0o700)))
	}
	s.must(exit.Findings, "recover", "--yes").wantStderr(t, "Newer data exists")
	s.must(exit.Findings, "diagnose").wantStdout(t, "vault:"+id)
	s.must(exit.OK, "recover", "--source", "vault:newest", "--accept-loss", "unknown")
	s.connect()
	s.wantValue("later19", "later")
}

// TestIntegrationWALsReplayOntoSnapshot deletes every db, while the WALs do not start at the first
// entry. A snapshot of the same history can replace the db, but one of an earlier history cannot.
func TestIntegrationWALsReplayOntoSnapshot(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.putSome("earlier")
	s.waitApplied()
	check(t, os.Rename(s.snapshot(), s.path("earlier.db")))
	s.lose("m1", "m2")
	s.must(exit.OK, "recover", "--accept-loss", "unknown")
	s.must(exit.OK, "cleanup", s.newestCase().Name(), "--accept-loss", "unknown")
	s.connect()
	s.putSome("saved")
	path := s.snapshot()
	check(t, os.Rename(path, s.path("same.db")))
	s.putSome("logged")
	s.lose()
	for _, m := range allMembers {
		check(t, os.Remove(filepath.Join(s.cluster.DataDir(m), "member", "snap", "db")))
	}

	check(t, os.Rename(s.path("earlier.db"), path))
	var d diagnose.Diagnosis
	s.document(exit.Findings, &d, "diagnose")
	if c, _ := d.Chosen(); c.Kind != selection.FromSnapshot || c.Loss.Proven {
		t.Errorf("with a snapshot of an earlier history: got %+v, want that snapshot with an unproven loss", c)
	}
	check(t, os.Rename(s.path("same.db"), path))
	s.must(exit.OK, "recover", "--yes").wantStdout(t, "Nothing is lost")
	s.connect()
	s.wantValue("logged19", "logged")
	s.wantValue("earlier19", "earlier")
}

// Only the last member's WAL is left, and it does not start at the first entry.
func TestIntegrationTheOnlyWALIsReplayedOntoABackup(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.lose("m1", "m2")
	s.must(exit.OK, "recover", "--accept-loss", "unknown")
	s.connect("m3")
	s.putSome("saved")
	s.backUp(exit.OK)
	s.putSome("logged")
	s.put("last", "so that m3 has logged all before it")
	s.lose("m1", "m2")
	check(t, os.Remove(filepath.Join(s.cluster.DataDir("m3"), "member", "snap", "db")))

	s.must(exit.OK, "recover", "--accept-loss", "unknown")
	s.connect()
	s.wantValue("logged19", "logged")

	m3, _ := s.cluster.Config().Host("m3")
	fetched := filepath.Join(m3.FetchedPath(), s.newestCase().Name())
	before := exists(fetched)
	s.must(exit.OK, "cleanup", s.newestCase().Name(), "--accept-loss", "unknown")
	if !before || exists(fetched) {
		t.Errorf("%s exists before the cleanup: %t, and after it: %t", fetched, before, exists(fetched))
	}
}

// TestIntegrationDBNewerThanBackup deletes every WAL. The dbs are newer than the backup.
func TestIntegrationDBNewerThanBackup(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.backUp(exit.OK)
	s.putSome("later")
	check(t, s.cluster.Stop(t.Context()))
	for _, m := range allMembers {
		check(t, os.RemoveAll(filepath.Join(s.cluster.DataDir(m), "member", "wal")))
	}
	s.must(exit.Stopped, "recover", "--yes")
	s.must(exit.OK, "recover", "--accept-loss", "unknown").wantStdout(t, "newer than every backup")
	s.connect()
	s.wantValue("later19", "later")
}
