package cli

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// TestIntegrationAgentFreesSpaceOnFullTarget checks that an agent whose only target is full deletes its older
// backups by itself, and takes no backup until the reserve is free again.
func TestIntegrationAgentFreesSpaceOnFullTarget(t *testing.T) {
	k := newVaultFixture(t)
	disk := k.path("disk1")
	mountSmallDisk(t, disk, "64m")
	k.configure(func(c *cluster.Config) {
		c.Vault.Targets = c.Vault.Targets[:1]
		c.Vault.Tiers = []cluster.VaultTier{{Name: "hot", For: cluster.Span(time.Second)}}
	})
	k.must(exit.OK, "vault", "init")
	for range 3 {
		k.must(exit.OK, "backup", "--prove")
	}
	if err := os.WriteFile(filepath.Join(disk, "ballast"), make([]byte, 64<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	time.Sleep(time.Second) // wait for the backups to expire
	k.must(exit.Error, "agent", "--once").wantStderr(t, "no space left")
	if n := k.copiesOn("disk1"); n != 1 {
		t.Errorf("got %d backups, want only the last proven one", n)
	}
	leaveRoom(t, disk, 200<<10)
	k.must(exit.OK, "agent", "--once")
}
