package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// backedUp is a cluster with a vault and a folder of snapshots, whose log nobody ships.
func backedUp(t *testing.T) *shipping {
	t.Helper()
	k := newKeeping(t)
	check(t, os.RemoveAll(k.cluster.SnapshotDir()))
	check(t, os.Mkdir(k.cluster.SnapshotDir(), 0o700))
	return newShipping(k, func(c *cluster.Config) { c.Vault.Log.Every, c.Snapshots = 0, k.cluster.Config().Snapshots })
}

func (s *shipping) putSome(prefix string) {
	for i := range 20 {
		s.put(fmt.Sprint(prefix, i), prefix)
	}
}

// renewLease writes what a scheduler would have written some time ago.
func (s *shipping) renewLease(ago time.Duration) {
	s.put("/registry/leases/kube-system/kube-scheduler", fmt.Sprintf(`{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"kube-scheduler"},"spec":{"renewTime":%q}}`,
		time.Now().Add(-ago).UTC().Format("2006-01-02T15:04:05.000000Z")))
}

func (s *shipping) snapshot() string {
	path, err := s.cluster.SaveSnapshot(s.t.Context(), "m1")
	check(s.t, err)
	return path
}

// TestIntegrationABackupOutrunsTheSurvivor: the only disk that is left had been down for a while.
func TestIntegrationABackupOutrunsTheSurvivor(t *testing.T) {
	for name, keep := range map[string]func(*shipping){
		"in the vault": func(s *shipping) { s.backUp(codeOK) },
		"beside its log": func(s *shipping) {
			s.configure(func(c *cluster.Config) { c.Snapshots = []cluster.SnapshotPlace{{Host: "m3", Path: s.snapshot()}} })
		},
		"on another machine": func(s *shipping) { s.renewLease(0); s.snapshot() },
	} {
		t.Run(name, func(t *testing.T) {
			s := backedUp(t)
			s.connect("m3")
			s.renewLease(time.Hour)
			s.putSome("all")
			check(t, s.cluster.Stop(t.Context())) // so that the db has all that the log has
			check(t, s.cluster.Start(t.Context()))
			check(t, s.cluster.Kill("m3"))
			s.connect("m1")
			s.putSome("later")
			keep(s)
			s.lose("m1", "m2")
			s.must(codeStopped, "recover", "--accept-loss", "0")
			s.must(codeOK, "recover", "--accept-loss", "unknown").prints(t, "a backup goes further than every surviving disk")
			s.connect()
			s.has("later19", "later")
		})
	}
}

// TestIntegrationDisksBehindTheLastBackup: all three are put back together, and only the vault knows more.
func TestIntegrationDisksBehindTheLastBackup(t *testing.T) {
	s := backedUp(t)
	check(t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(t, os.CopyFS(s.path("old", m), os.DirFS(s.cluster.DataDir(m))))
	}
	check(t, s.cluster.Start(t.Context()))
	s.putSome("later")
	id := s.backUp(codeOK)
	check(t, s.cluster.KillAll())
	s.must(codeOK, "plan").prints(t, "Nothing is lost")
	s.lose(allMembers...)
	for _, m := range allMembers {
		check(t, errors.Join(os.Rename(s.path("old", m), s.cluster.DataDir(m)), os.Chmod(s.cluster.DataDir(m), 0o700)))
	}
	s.must(codeFindings, "recover", "--yes").says(t, "newer data")
	s.must(codeFindings, "diagnose").prints(t, "vault:"+id)
	s.must(codeOK, "recover", "--source", "vault:newest", "--accept-loss", "unknown")
	s.connect()
	s.has("later19", "later")
}

// TestIntegrationLogsGoOnFromASnapshot: every db is gone, and the logs do not go back to an empty cluster.
// A snapshot from their time stands in; one of the life before does not.
func TestIntegrationLogsGoOnFromASnapshot(t *testing.T) {
	s := backedUp(t)
	s.putSome("earlier")
	check(t, os.Rename(s.snapshot(), s.path("earlier.db")))
	s.lose("m1", "m2")
	s.must(codeOK, "recover", "--accept-loss", "unknown")
	s.must(codeOK, "cleanup", s.folder().Name(), "--yes")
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
	s.document(codeFindings, &d, "diagnose")
	if c, _ := d.Chosen(); c.Kind != diagnose.FromSnapshot || c.Loss.Proven {
		t.Errorf("beside a snapshot of the life before: %+v", c)
	}
	check(t, os.Rename(s.path("same.db"), path))
	s.must(codeOK, "recover", "--yes").prints(t, "Nothing is lost")
	s.connect()
	s.has("logged19", "logged")
	s.has("earlier19", "earlier")
}

// All that is left is the last member's WAL, which does not go back to an empty cluster.
func TestIntegrationTheOnlyWALIsReplayedOntoABackup(t *testing.T) {
	s := backedUp(t)
	s.lose("m1", "m2")
	s.must(codeOK, "recover", "--accept-loss", "unknown")
	s.connect("m3")
	s.putSome("saved")
	s.backUp(codeOK)
	s.putSome("logged")
	s.put("last", "so that m3 has logged all before it")
	s.lose("m1", "m2")
	check(t, os.Remove(filepath.Join(s.cluster.DataDir("m3"), "member", "snap", "db")))

	s.must(codeOK, "recover", "--accept-loss", "unknown")
	s.connect()
	s.has("logged19", "logged")

	m3, _ := s.cluster.Config().Host("m3")
	fetched := filepath.Join(m3.Fetched(), s.folder().Name())
	before := exists(fetched)
	s.must(codeOK, "cleanup", s.folder().Name(), "--yes")
	if !before || exists(fetched) {
		t.Errorf("%s exists before the cleanup: %t, and after it: %t", fetched, before, exists(fetched))
	}
}

// TestIntegrationADBOutrunsTheBackup: somebody has deleted every log. The dbs have more than the vault.
func TestIntegrationADBOutrunsTheBackup(t *testing.T) {
	s := backedUp(t)
	s.backUp(codeOK)
	s.putSome("later")
	check(t, s.cluster.Stop(t.Context()))
	for _, m := range allMembers {
		check(t, os.RemoveAll(filepath.Join(s.cluster.DataDir(m), "member", "wal")))
	}
	s.must(codeStopped, "recover", "--yes")
	s.must(codeOK, "recover", "--accept-loss", "unknown").prints(t, "newer than every backup")
	s.connect()
	s.has("later19", "later")
}
