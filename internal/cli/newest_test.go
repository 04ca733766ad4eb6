package cli

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func TestIntegrationNewestIncludesTheShippedLog(t *testing.T) {
	const key = "/registry/configmaps/default/only-in-the-log"
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	id := s.backUp(exit.OK)
	written := s.put(key, "shipped")
	s.waitCurrent()
	s.kill(0)
	s.must(exit.Findings, "restore", "vault:newest", "--accept-loss", "unknown").wantStderr(t, "already serves", "vault:last-backup")
	s.must(exit.Stopped, "restore", "vault:last-backup").wantStderr(t, "fetching backup "+id)
	s.lose(allMembers...)

	s.must(exit.OK, "snapshot", "ls", "vault:newest", key).wantStdout(t, key)
	s.must(exit.OK, "vault", "get", "--snapshot", s.path("got.db")).wantStdout(t, "with the shipped log")
	s.must(exit.OK, "snapshot", "check", s.path("got.db"), "--level", "L1")
	s.must(exit.OK, "snapshot", "ls", s.path("got.db"), key).wantStdout(t, key)
	end := s.restoredRevision("newest")
	if bare := s.restoredRevision(id); end < written || bare >= written {
		t.Errorf("newest has revision %d and the backup %d, want only the first to reach %d", end, bare, written)
	}

	if last, bare := s.restoredRevision("last-backup"), s.restoredRevision(id); last != bare {
		t.Errorf("last-backup has revision %d, want the backup's %d", last, bare)
	}

	// Members that are restored one by one form a cluster only if they have the same data.
	members := s.cluster.Config().Members
	clusterID := func(source string, m cluster.Member) cluster.ID {
		var r datadir.Restored
		s.document(exit.OK, &r, "snapshot", "restore", source, "--data-dir", t.TempDir()+"/etcd", "--name", m.Name,
			"--initial-cluster", cluster.InitialCluster(members), "--initial-advertise-peer-urls", m.PeerURLs[0])
		return r.ClusterID
	}
	first := clusterID("vault:newest", members[0])
	if same, other := clusterID("vault:newest", members[1]), clusterID("vault:"+id, members[2]); same != first || other == first {
		t.Errorf("got the cluster IDs %s and %s for the same data, and %s for other data", first, same, other)
	}

	s.must(exit.OK, "restore", "vault:newest", "--accept-loss", "unknown")
	s.connect()
	s.wantValue(key, "shipped")
}

// TestIntegrationNewestIsTheNewestIntactBackup rewinds a cluster past a damaged backup to an unproven one,
// and then cleans up.
func TestIntegrationNewestIsTheNewestIntactBackup(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.must(exit.OK, "backup").wantStdout(t, "PROVEN")
	s.put("state", "unproven")
	unproven := s.backUp(exit.OK)
	s.must(exit.OK, "vault", "get", "--bundle", s.path("files")).wantStdout(t, unproven, "never proven")
	s.put("state", "damaged")
	damaged := s.backUp(exit.OK)
	for _, disk := range []string{"disk1", "disk2"} {
		flip(t, s.path(disk, "backups", damaged, "etcd.snapshot.zst.age"), 1000)
	}
	s.must(exit.OK, "snapshot", "restore", "vault:newest", "--data-dir", s.path("restored")).wantStdout(t, unproven)
	s.must(exit.OK, "snapshot", "ls", "vault:newest").wantStderr(t, damaged+" is damaged")
	s.must(exit.OK, "restore", "vault:newest", "--accept-loss", "unknown").wantStderr(t, damaged+" is damaged")
	s.connect()
	s.wantValue("state", "unproven")

	name := s.newestCase().Name()
	old := s.cluster.DataDir("m1") + ".salvor-" + name
	s.must(exit.Stopped, "cleanup", name, "--yes").wantStderr(t, "--accept-loss unknown")
	if !exists(old) {
		t.Fatalf("--yes has deleted %s, which has the only copy of the rewound writes", old)
	}
	s.must(exit.OK, "cleanup", name, "--accept-loss", "unknown")
	if exists(old) {
		t.Errorf("%s is left after the loss was accepted", old)
	}
}

func TestIntegrationBackupIsProvenIfAKeyIsAtHand(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.document(exit.OK, new(struct{}), "backup") // still a single document
	k.must(exit.OK, "vault", "ls").wantStdout(t, "passed")
	k.configure(func(c *cluster.Config) { c.Vault.Identity = k.path("in-the-safe") })
	k.must(exit.OK, "backup")
	k.must(exit.Error, "backup", "--prove")
}
