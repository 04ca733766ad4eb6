package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/etcd"
)

// marker writes a value, unless it is empty, and returns the value that the cluster has.
func (k *vaultFixture) marker(value string) string {
	k.t.Helper()
	cfg := k.cluster.Config()
	c, err := etcd.Dial(k.t.Context(), cfg.Members[0].ClientURLs, cfg.Client)
	check(k.t, err)
	defer c.Close()
	if value != "" {
		check(k.t, c.Put(k.t.Context(), "/marker", value))
	}
	value, _, err = c.Read(k.t.Context(), "/marker")
	check(k.t, err)
	return value
}

func TestIntegrationRestoreAHealthyCluster(t *testing.T) {
	k := newVaultFixture(t)
	want := func(value, after string) {
		t.Helper()
		if got := k.marker(""); got != value {
			t.Fatalf("after %s the marker is %q, want %q", after, got, value)
		}
	}
	k.must(exit.OK, "vault", "init")
	k.marker("last night")
	id := k.backUp(exit.OK)
	file := k.path("last night.txt")
	k.must(exit.OK, "vault", "get", id, "--snapshot", file)
	k.marker("today")

	k.must(exit.OK, "recover", "--source", "vault:"+id, "--accept-loss", "unknown").wantStderr(t, "salvor restore vault:"+id)
	k.must(exit.Error, "recover", "--source", "vault:no-such-backup").wantStderr(t, "salvor vault ls")
	k.must(exit.Usage, "restore", "quorum")
	k.must(exit.Error, "restore", k.path("missing.db")).wantStderr(t, "missing.db")
	check(t, os.WriteFile(k.path("junk.db"), []byte("not a snapshot"), 0o600))
	k.must(exit.NoCandidate, "restore", k.path("junk.db"), "--accept-loss", "unknown")
	begin := time.Now()
	k.must(exit.Stopped, "restore", "vault:"+id, "--yes").wantStderr(t, "--accept-loss unknown")
	if since := k.load().Plan.Loss.Since; !since.Before(begin) {
		t.Errorf("the loss begins at %s, not before the backup was fetched", since)
	}
	want("today", "commands that were refused")

	k.must(exit.OK, "restore", file, "--accept-loss", "unknown")
	want("last night", "the restore")
	k.must(exit.OK, "rollback", filepath.Base(k.newestCase().Dir), "--accept-loss", "unknown")
	want("today", "the rollback")
}
