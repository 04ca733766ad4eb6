package cli

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// startTwin starts another cluster with the same name, keys and vault.
func (k *vaultFixture) startTwin() *vaultFixture {
	cfg, err := config.Load(k.path("salvor.yaml"))
	check(k.t, err)
	other := newVaultFixture(struct{ testing.TB }{k.t}) // the test is parallel already
	other.configure(func(c *cluster.Config) { c.Vault = cfg.Vault })
	return other
}

func (k *vaultFixture) loseAll() {
	check(k.t, k.cluster.KillAll())
	for _, m := range allMembers {
		check(k.t, os.RemoveAll(k.cluster.DataDir(m)))
	}
}

func TestIntegrationRehearsalIsNoRecoverySource(t *testing.T) {
	prod := newVaultFixture(t)
	prod.must(exit.OK, "vault", "init")
	prod.marker("production")
	id := prod.backUp(exit.OK)

	rehearsal := prod.startTwin()
	rehearsal.loseAll()
	rehearsal.must(exit.OK, "recover", "--accept-loss", "unknown")
	rehearsal.marker("rehearsal")
	rehearsal.must(exit.OK, "backup", "--prove").wantStderr(t, "taken on other hosts")
	prod.must(exit.OK, "vault", "get", "--snapshot", prod.path("newest.db")).wantStdout(t, id)
	prod.must(exit.OK, "vault", "check").wantStdout(t, id)
	prod.must(exit.OK, "vault", "prove").wantStdout(t, id)

	prod.loseAll()
	prod.must(exit.OK, "recover", "--accept-loss", "unknown").wantStdout(t, "rehearsal or a second cluster")
	if got := prod.marker(""); got != "production" {
		t.Fatalf("production was recovered with the data of the %s", got)
	}
}

// TestIntegrationRenamedRehearsalIsNotTheNewest uses a rehearsal with production's kube-system UID.
func TestIntegrationRenamedRehearsalIsNotTheNewest(t *testing.T) {
	prod := newVaultFixture(t)
	prod.must(exit.OK, "vault", "init")
	prod.startEmpty("production")
	id := prod.backUp(exit.OK)
	prod.configure(func(c *cluster.Config) { c.Cluster = "rehearsal" })
	prod.backUp(exit.OK)
	prod.configure(func(*cluster.Config) {})
	prod.must(exit.Stopped, "restore", "vault:newest").wantStderr(t, "fetching backup "+id)
}

// TestIntegrationRestoreOntoRehearsalHosts checks that their own backups are not taken for production's.
func TestIntegrationRestoreOntoRehearsalHosts(t *testing.T) {
	prod := newVaultFixture(t)
	prod.must(exit.OK, "vault", "init")
	prod.backUp(exit.OK)
	spare := prod.startTwin()
	spare.must(exit.OK, "restore", "vault:newest", "--accept-loss", "unknown")
	spare.backUp(exit.OK)
	prod.marker("production")
	id := prod.backUp(exit.OK)

	spare.loseAll()
	spare.must(exit.NoCandidate, "recover", "--accept-loss", "unknown").wantStdout(t, "salvor restore vault:"+id)
	spare.must(exit.OK, "restore", "vault:"+id, "--accept-loss", "unknown")
	if got := spare.marker(""); got != "production" {
		t.Fatalf("got marker %q, want production", got)
	}
}

// TestIntegrationBackupAfterGoingBackLeavesTheTimeline puts back old data dirs, which keep the
// cluster ID and the timeline's key as a restore by hand does.
func TestIntegrationBackupAfterGoingBackLeavesTheTimeline(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	check(t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(t, os.CopyFS(s.path("old", m), os.DirFS(s.cluster.DataDir(m))))
	}
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	for range 50 {
		s.put("history", "first")
	}
	s.waitCurrent()
	s.kill(0)
	var made struct{ Manifest catalog.Manifest }
	if s.document(exit.OK, &made, "backup"); made.Manifest.Log.Timeline == "" {
		t.Error("a backup of the same history has no timeline")
	}
	s.loseAll()
	for _, m := range allMembers {
		check(t, os.Rename(s.path("old", m), s.cluster.DataDir(m)))
	}
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	s.put("history", "second")

	s.must(exit.Findings, "diagnose").wantStdout(t, "two histories", "vault:")
	made.Manifest = catalog.Manifest{}
	if s.document(exit.OK, &made, "backup"); made.Manifest.Log.Timeline != "" {
		t.Errorf("a backup of another history joined %+v", made.Manifest.Log)
	}
	s.wantRestoredRevision("newest@end", made.Manifest.Revision)
	s.must(exit.OK, "backup", "--new-cluster")
	s.must(exit.OK, "recover", "--yes").wantStderr(t, "nothing to recover")
	s.loseAll()
	s.must(exit.OK, "recover", "--accept-loss", "unknown")
	s.connect()
	s.wantValue("history", "second")
}
