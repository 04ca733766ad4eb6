package cli

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/test/sample"
)

func mountSmallDisk(t *testing.T, dir, size string) {
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // it may be unmounted already
}

// leaveRoom resizes a file in dir so that Salvor may write only room more bytes there.
func leaveRoom(t *testing.T, dir string, room int64) {
	f, err := os.OpenFile(filepath.Join(dir, "ballast"), os.O_WRONLY|os.O_CREATE, 0o600)
	check(t, err)
	defer f.Close()
	info, err := f.Stat()
	check(t, err)
	space, err := diskspace.Of(dir)
	check(t, err)
	size := info.Size() + space.Room() - room
	check(t, f.Truncate(size))
	check(t, unix.Fallocate(int(f.Fd()), 0, 0, size))
}

// grow adds data that cannot be compressed.
func (s *shippingFixture) grow(mib int) {
	for range 2 * mib {
		value := make([]byte, 512<<10)
		_, _ = rand.Read(value) // never fails
		s.put("/large/"+rand.Text(), string(value))
	}
}

func (k *vaultFixture) copiesOn(target string) int {
	all, _ := filepath.Glob(k.path(target, "backups/*/manifest.json"))
	return len(all)
}

// The members, the only target and the test restores share one small file system. In an exhaustive
// run, the backups add up to more than its size.
func TestIntegrationBackupsNeverFillEtcdsDisk(t *testing.T) {
	t.Parallel()
	disk := t.TempDir()
	mountSmallDisk(t, disk, "780m")
	k := newVaultFixtureIn(t, disk, takeTemplate(t))
	s := newShippingFixture(k, func(c *cluster.Config) { c.Vault.Targets, c.Backup.WebhookFile = c.Vault.Targets[:1], k.path("hook") })
	pids := func() (all []int) {
		for _, m := range allMembers {
			found, err := s.cluster.PIDs(m)
			check(t, err)
			all = append(all, found...)
		}
		return all
	}
	s.grow(4)
	s.run(0)
	s.waitIdle()
	held, before, stop := s.backUp(exit.OK), pids(), s.write(5)
	s.must(exit.OK, "vault", "hold", held, "--why", "audit")
	cycles := sample.Size(12, 200)
	leaveRoom(t, disk, diskspace.WALBytes+int64(60+cycles/2)<<20)
	for i := range cycles {
		s.must(exit.OK, "agent", "--once")
		if space, err := diskspace.Of(disk); err != nil || space.Room() < 0 || space.Reserve < space.Size/3 {
			t.Fatalf("after backup %d: got %+v, %v; want a third of the disk reserved and free", i, space, err)
		}
	}
	if got, want := s.notifications(), "demo space disk1"; strings.Count(fmt.Sprint(got), want) != 1 || s.copiesOn("disk1") >= cycles {
		t.Errorf("got alerts %q and %d copies, want %q once and fewer than %d", got, s.copiesOn("disk1"), want, cycles)
	}
	s.must(exit.OK, "vault", "check", "--all")
	t.Logf("%d backups are left after %d cycles", s.copiesOn("disk1"), cycles)

	leaveRoom(t, disk, -100<<20) // something else fills the disk, and no backup is due
	s.eventually(func() error {
		if n := s.copiesOn("disk1"); n != 2 {
			return fmt.Errorf("got %d backups, want the held and the last proven one", n)
		}
		return nil
	})
	check(t, os.Remove(filepath.Join(disk, "ballast")))
	if writes := stop(); len(writes) == 0 || !slices.Equal(pids(), before) {
		t.Fatalf("got %d writes and members %v, want writes and still %v", len(writes), pids(), before)
	}
	s.put("/last", "acknowledged")
	s.waitCurrent() // the disk may have filled before any entry after the last backup was shipped
	s.must(exit.OK, "vault", "prove", held)
	s.kill(0)
	s.lose(allMembers...)
	s.recoverFromLog()
	s.wantValue("/last", "acknowledged")
}

func TestIntegrationFullTargetIsSkipped(t *testing.T) {
	k := newVaultFixture(t)
	mountSmallDisk(t, k.path("disk1"), "20m")
	s := newShippingFixture(k, func(c *cluster.Config) { c.Backup.WebhookFile = k.path("hook") })
	s.grow(1)
	s.must(exit.OK, "agent", "--once")
	leaveRoom(t, k.path("disk1"), 500<<10)
	s.must(exit.OK, "agent", "--once")
	want := []string{"demo target-failure disk1", "demo space disk1"}
	if got := s.notifications(); !slices.Equal(got, want) || k.copiesOn("disk1") != 1 || k.copiesOn("disk2") != 2 {
		t.Errorf("got alerts %q, and %d and %d copies; want %q, 1 and 2", got, k.copiesOn("disk1"), k.copiesOn("disk2"), want)
	}
	if left, _ := filepath.Glob(k.path("disk1/backups/*")); len(left) != 1 {
		t.Errorf("the full target has %v, want no partial upload", left)
	}
}

// The previous backup says nothing about the size of this one.
func TestIntegrationBackupThatOutgrewItsEstimate(t *testing.T) {
	k := newVaultFixture(t)
	mountSmallDisk(t, k.path("disk1"), "20m")
	s := newShippingFixture(k, func(c *cluster.Config) { c.Vault.Targets = c.Vault.Targets[:1] })
	s.grow(1)
	for range 5 {
		s.backUp(exit.OK)
	}
	leaveRoom(t, k.path("disk1"), 2<<20)
	s.grow(2)
	s.must(exit.OK, "backup").wantStderr(t, "target disk1 is short of space")
}

func TestIntegrationSmallTargetIsThinnedAlone(t *testing.T) {
	k := newVaultFixture(t)
	mountSmallDisk(t, k.path("disk1"), "20m")
	mountSmallDisk(t, k.path("disk2"), "200m")
	s := newShippingFixture(k, func(c *cluster.Config) { c.Backup.WebhookFile = k.path("hook") })
	s.grow(1)
	for i := range 6 {
		if i == 4 {
			leaveRoom(t, k.path("disk1"), 500<<10)
		}
		s.must(exit.OK, "agent", "--once")
	}
	if got := s.notifications(); len(got) > 0 || k.copiesOn("disk1") > 4 || k.copiesOn("disk2") != 6 {
		t.Errorf("got alerts %q, and %d and %d copies; want no alert, at most 4, and 6", got, k.copiesOn("disk1"), k.copiesOn("disk2"))
	}
}
