package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

const realObject = "/registry/configmaps/default/real"

// newFixtureWithObject returns a cluster without a vault, in which a user has created realObject.
func newFixtureWithObject(t *testing.T) *shippingFixture {
	t.Helper()
	s := newBackupOnlyFixture(t)
	s.connect()
	s.put("/registry/namespaces/kube-system", `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"kube-system","uid":"real"}}`)
	s.put(realObject, "kept")
	s.waitApplied()
	return s
}

// wantOnlyByName checks that a recovery refuses to choose, recommends a source, and gets realObject from it.
func (s *shippingFixture) wantOnlyByName(source string) {
	s.t.Helper()
	s.must(exit.Findings, "recover", "--accept-loss", "unknown").wantStderr(s.t, source)
	s.must(exit.OK, "recover", "--source", source, "--accept-loss", "unknown")
	s.connect()
	s.wantValue(realObject, "kept")
}

// saveOnHost saves a snapshot among the backups of m1, and returns its name as a source.
func (s *shippingFixture) saveOnHost(name string) (source string) {
	return s.moveToBackups(s.snapshot(), name)
}

func (s *shippingFixture) moveToBackups(path, name string) (source string) {
	check(s.t, errors.Join(os.MkdirAll(s.path("saved"), 0o700), os.Rename(path, s.path("saved", name))))
	s.configure(func(c *cluster.Config) { c.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: s.path("saved")}} })
	return "snapshot:m1:" + s.path("saved", name)
}

// The members start empty, and pass the revision of the real cluster by renewing a Lease.
func TestIntegrationEmptyClusterIsNotChosenOverABackup(t *testing.T) {
	for name, lose := range map[string]func(*shippingFixture){
		"its snapshot": func(s *shippingFixture) { s.saveOnHost("empty.db"); s.lose(allMembers...) },
		"its WAL": func(s *shippingFixture) {
			s.lose("m2", "m3")
			check(s.t, os.Remove(filepath.Join(s.cluster.DataDir("m1"), "member", "snap", "db")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixtureWithObject(t)
			last, backup := s.put("/registry/leases/kube-node-lease/n", ""), s.saveOnHost("real.db")
			s.startEmpty("empty")
			s.connect()
			for s.put("/registry/leases/kube-node-lease/n", "") <= last {
			}
			s.waitApplied()
			lose(s)
			s.wantOnlyByName(backup)
		})
	}
}

func TestIntegrationCopiedDBIsUsedOnlyByName(t *testing.T) {
	s := newFixtureWithObject(t)
	check(t, s.cluster.Stop(t.Context()))
	copied := s.moveToBackups(filepath.Join(s.cluster.DataDir("m2"), "member", "snap", "db"), "copied.db")
	s.lose(allMembers...)
	s.wantOnlyByName(copied)
}

func TestIntegrationMembersWithSwappedVolumesAreRebuilt(t *testing.T) {
	s := newFixtureWithObject(t)
	check(t, s.cluster.Stop(t.Context()))
	first, second := s.cluster.DataDir("m1"), s.cluster.DataDir("m2")
	check(t, errors.Join(os.Rename(first, s.path("x")), os.Rename(second, first), os.Rename(s.path("x"), second)))
	s.must(exit.OK, "recover", "--source", "survivor:m1", "--accept-loss", "unknown")
	for _, m := range allMembers {
		s.connect(m)
		s.wantValue(realObject, "kept")
		s.put(fmt.Sprint("through-", m), "")
	}
}

// A restore by hand abandons a history, whose last backup has the highest revision in the directory.
func TestIntegrationDirectoryWithTwoHistoriesIsRefused(t *testing.T) {
	s := newFixtureWithObject(t)
	dir := s.path("backups")
	check(t, errors.Join(os.Mkdir(dir, 0o700), os.Rename(s.snapshot(), s.path("common.db"))))
	s.putSome("/registry/configmaps/default/abandoned")
	s.waitApplied()
	check(t, os.Rename(s.snapshot(), filepath.Join(dir, "abandoned.db")))
	s.restoreByHand(s.path("common.db"), "again")
	s.connect("m1")
	s.put("/registry/configmaps/default/later", "")
	check(t, os.Rename(s.snapshot(), filepath.Join(dir, "current.db")))
	s.lose(allMembers...)
	s.must(exit.Error, "restore", dir, "--accept-loss", "unknown").wantStderr(t, "abandoned.db", "current.db", "neither is known to contain the other")
}
