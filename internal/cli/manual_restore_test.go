package cli

import (
	"os"
	"os/exec"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/test/etcds"
)

// restoreByHand replaces all data dirs with a snapshot, under a new etcd cluster ID.
func (s *shippingFixture) restoreByHand(snapshot, token string, flags ...string) {
	s.lose(allMembers...)
	members := s.cluster.Config().Members
	for _, m := range members {
		args := []string{"snapshot", "restore", snapshot, "--name", m.Name, "--data-dir", m.DataDir, "--initial-cluster-token", token,
			"--initial-cluster", cluster.InitialCluster(members), "--initial-advertise-peer-urls", m.PeerURLs[0]}
		if out, err := exec.Command(etcds.Program(s.t, etcds.V3_7, "etcdutl"), append(args, flags...)...).CombinedOutput(); err != nil {
			s.t.Fatalf("restore %s: %v\n%s", m.Name, err, out)
		}
	}
	check(s.t, s.cluster.Start(s.t.Context()))
}

func TestIntegrationManualRestoreIsComparedWithTheVault(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.startEmpty("real")
	s.connect()
	nightly := s.path("nightly.db")
	check(t, os.Rename(s.snapshot(), nightly))
	s.putSome("later")
	source := "vault:" + s.backUp(exit.OK)

	for _, flags := range [][]string{nil, {"--bump-revision=1000000000", "--mark-compacted"}} {
		s.restoreByHand(nightly, "by-hand", flags...)
		var d diagnose.Diagnosis
		if s.document(exit.Findings, &d, "diagnose"); d.Next != selection.RestoreCommand(source) {
			t.Fatalf("restored with %v: next is %q, want a restore from %s", flags, d.Next, source)
		}
	}
	s.must(exit.OK, "restore", source, "--accept-loss", "unknown")
	s.connect()
	s.wantValue("later19", "later")
	s.must(exit.OK, "diagnose")

	// An operator who went back on purpose accepts the result.
	s.restoreByHand(nightly, "on-purpose")
	s.must(exit.Findings, "diagnose")
	s.must(exit.OK, "backup", "--new-cluster")
	s.must(exit.OK, "diagnose")

	// The backup of a restore that was rolled back is no evidence of loss.
	s.must(exit.OK, "restore", source, "--accept-loss", "unknown")
	s.backUp(exit.OK)
	s.must(exit.OK, "rollback", s.newestCase().Name(), "--accept-loss", "unknown")
	s.connect()
	s.put("after", "the rollback")
	s.must(exit.OK, "diagnose")
}
