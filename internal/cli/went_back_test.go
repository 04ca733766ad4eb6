package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// saveDisks copies all data dirs, and returns the function that reverts the members to those copies.
func (s *shippingFixture) saveDisks() (revert func()) {
	saved := s.t.TempDir()
	check(s.t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(s.t, os.CopyFS(saved+"/"+m, os.DirFS(s.cluster.DataDir(m))))
	}
	check(s.t, s.cluster.Start(s.t.Context()))
	s.connect()
	return func() {
		s.loseAll()
		for _, m := range allMembers {
			check(s.t, errors.Join(os.CopyFS(s.cluster.DataDir(m), os.DirFS(saved+"/"+m)), os.Chmod(s.cluster.DataDir(m), 0o700)))
		}
		check(s.t, s.cluster.Start(s.t.Context()))
		s.connect()
	}
}

// overtake writes more than a test loses, so that neither the revision nor the index shows the loss.
func (s *shippingFixture) overtake() {
	for i := range 4 {
		s.putSome(fmt.Sprint("since", i))
	}
}

// wantWentBack checks the finding from a workstation without cases, and returns the source that it recommends.
func (s *shippingFixture) wantWentBack() (source string) {
	s.t.Helper()
	var d diagnose.Diagnosis
	s.document(exit.Findings, &d, "diagnose", "--cases", s.t.TempDir())
	source, ok := strings.CutPrefix(d.Next, "salvor restore ")
	if d.Scenario != diagnose.Rewound || !ok || !strings.HasPrefix(source, "vault:2") {
		s.t.Fatalf("got scenario %s and next step %q, want two histories and a restore of a named backup", d.Scenario, d.Next)
	}
	for _, c := range d.Candidates {
		if c.Loss.NoneKnown() {
			s.t.Errorf("%s is said to lose nothing", c.ID)
		}
	}
	return source
}

// pruneAll takes a proven backup, and prunes everything that the retention policy can.
func (s *shippingFixture) pruneAll() {
	s.t.Helper()
	s.must(exit.OK, "backup", "--prove")
	s.configure(func(c *cluster.Config) {
		c.Vault.Log.Keep, c.Vault.Tiers = cluster.Span(time.Millisecond), []cluster.VaultTier{{Name: "hot", For: cluster.Span(time.Millisecond)}}
	})
	s.must(exit.OK, "vault", "prune")
	s.configure(func(*cluster.Config) {})
}

func TestIntegrationRevertedDisksStayAFinding(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	revert := s.saveDisks()
	s.putSome("lost")
	s.waitCurrent()
	s.kill(0)
	revert()
	s.overtake()
	source := s.wantWentBack()

	s.run(0)
	s.waitForEvent("demo finding")
	s.waitCurrent()
	s.kill(0)
	s.run(1)
	s.pruneAll()
	if now := s.wantWentBack(); now != source {
		t.Errorf("the recommended source has changed from %s to %s", source, now)
	}
	s.must(exit.Findings, "status").wantStdout(t, "went back")
	s.must(exit.Findings, "recover", "--yes").wantStderr(t, "salvor restore "+source)

	if e := s.must(exit.OK, "restore", source, "--accept-loss", "unknown"); strings.Contains(e.err, "took away") {
		t.Errorf("the recovered writes are listed as taken away:\n%s", e.err)
	}
	s.connect()
	s.wantValue("lost19", "lost")
	s.must(exit.OK, "diagnose")
	s.waitCurrent()
	s.must(exit.OK, "diagnose")
}

func TestIntegrationGoingBackWithoutAShippedLog(t *testing.T) {
	s := newBackupOnlyFixture(t)
	revert := s.saveDisks()
	s.putSome("lost")
	id := s.backUp(exit.OK)
	revert()
	s.overtake()
	s.wantWentBack()
	s.must(exit.OK, "backup").wantStderr(t, "went back")
	s.pruneAll()
	if source := s.wantWentBack(); source != "vault:"+id {
		t.Errorf("got source %s, want backup %s", source, id)
	}

	// Neither an outage nor a backup of the stopped members ends the finding.
	check(t, s.cluster.KillAll())
	s.backUp(exit.OK)
	s.must(exit.Findings, "recover", "--yes").wantStderr(t, "went back")
	check(t, s.cluster.Start(t.Context()))
	s.wantWentBack()

	s.must(exit.OK, "backup", "--new-cluster")
	s.must(exit.OK, "diagnose", "--cases", t.TempDir())
	s.pruneAll()
	s.must(exit.OK, "diagnose")
	if exists(s.path("disk1", "backups", id, "manifest.json")) {
		t.Errorf("backup %s is still kept after its loss was accepted", id)
	}
}

func TestIntegrationRestoreByHandStaysAFinding(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.startEmpty("real")
	s.connect()
	for i, flags := range [][]string{nil, {"--bump-revision=1000000000", "--mark-compacted"}, {"--bump-revision=7000000", "--mark-compacted"}} {
		older := s.path(fmt.Sprint("older", i))
		check(t, os.Rename(s.snapshot(), older))
		s.putSome(fmt.Sprint("lost", i))
		id := s.backUp(exit.OK)
		s.waitApplied()
		current := s.path(fmt.Sprint("current", i))
		check(t, os.Rename(s.snapshot(), current))

		s.restoreByHand(current, fmt.Sprint("current", i), flags...)
		s.connect()
		s.overtake()
		s.must(exit.OK, "diagnose") // the vault has nothing newer

		s.restoreByHand(older, fmt.Sprint("older", i), flags...)
		s.connect()
		s.overtake()
		s.wantWentBack()
		s.backUp(exit.OK)
		if source := s.wantWentBack(); source != "vault:"+id {
			t.Errorf("restored with %v: got source %s, want backup %s", flags, source, id)
		}
		s.must(exit.OK, "backup", "--new-cluster")
		s.must(exit.OK, "diagnose")
	}
}

// TestIntegrationOnlyARollbackExplainsEarlierDataDirs returns twice to the data from before a restore.
func TestIntegrationOnlyARollbackExplainsEarlierDataDirs(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.startEmpty("real")
	s.connect()
	first := s.backUp(exit.OK)
	s.putSome("rewound")
	s.backUp(exit.OK)
	revert := s.saveDisks()
	restore := func() (backupID string) {
		s.must(exit.OK, "restore", "vault:"+first, "--accept-loss", "unknown")
		s.must(exit.OK, "diagnose")
		s.connect()
		s.putSome("restored")
		backupID = s.backUp(exit.OK)
		s.must(exit.OK, "diagnose")
		return backupID
	}
	restore()
	s.must(exit.OK, "rollback", s.newestCase().Name(), "--accept-loss", "unknown")
	s.connect()
	s.put("after", "the rollback")
	s.must(exit.OK, "diagnose")

	id := restore()
	revert()
	s.backUp(exit.OK)
	if source := s.wantWentBack(); source != "vault:"+id {
		t.Errorf("got source %s, want backup %s", source, id)
	}
}

func TestIntegrationWatcherAlertsUntilTheLossIsAccepted(t *testing.T) {
	k := newVaultFixture(t)
	s := newShippingFixture(k, func(c *cluster.Config) { c.Watch.Every = cluster.Duration(2 * time.Second) })
	came := k.events()
	s.run(0)
	s.waitCurrent()
	revert := s.saveDisks()
	s.overtake()
	s.waitCurrent()
	revert()
	const finding = "etcd-history-rewound etcd"
	came("finding", finding)
	s.wantWentBack()
	s.must(exit.OK, "backup", "--new-cluster")
	came("finding-recovery", finding)
	s.must(exit.OK, "diagnose")
}

// TestIntegrationRehearsalHasNotGoneBack restores an old snapshot by hand, on other hosts but with production's vault.
func TestIntegrationRehearsalHasNotGoneBack(t *testing.T) {
	prod := newBackupOnlyFixture(t)
	prod.startEmpty("production")
	prod.connect()
	older := prod.snapshot()
	rehearsal := &shippingFixture{vaultFixture: prod.startTwin()}
	rehearsal.restoreByHand(older, "rehearsal")
	time.Sleep(2 * time.Second) // the start of a process is known to a second
	prod.putSome("later")
	prod.backUp(exit.OK)
	for range 2 {
		rehearsal.must(exit.OK, "diagnose")
		rehearsal.backUp(exit.OK)
		prod.must(exit.OK, "diagnose")
	}
}
