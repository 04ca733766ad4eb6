package cli

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationPlanAmongManySources checks that the plan fits on one screen, however many backups there are.
func TestIntegrationPlanAmongManySources(t *testing.T) {
	t.Parallel()
	t.Run("snapshots", func(t *testing.T) { amongSnapshots(t, 150)() })
	t.Run("backups", func(t *testing.T) { amongBackups(t, 150)() })
}

// BenchmarkPlan shows how the processor time of a plan grows with the number of sources.
func BenchmarkPlan(b *testing.B) {
	for name, among := range map[string]func(testing.TB, int) func() processResult{"snapshots": amongSnapshots, "backups": amongBackups} {
		for _, n := range []int{500, 5000} {
			b.Run(fmt.Sprint(name, "-", n), func(b *testing.B) {
				plan, cpu := among(b, n), time.Duration(0)
				for b.Loop() {
					cpu += plan().cpuTime
				}
				b.ReportMetric(cpu.Seconds()/float64(b.N), "cpu-s/op")
			})
		}
	}
}

// planAmong deletes all data dirs and adds n older sources. It returns a function that
// runs plan and checks that the newest source is chosen.
func (k *vaultFixture) planAmong(n int, newest string, add func(i int)) func() processResult {
	k.t.Helper()
	check(k.t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(k.t, os.RemoveAll(m.DataDir))
	}
	for i := range n {
		add(i)
	}
	return func() processResult {
		e := k.must(exit.OK, "plan", "--budget", wait.StallLimit.String())
		if lines := strings.Count(e.out+e.err, "\n"); lines > 60 || !strings.Contains(e.out, newest) {
			k.t.Errorf("%d sources: want one screen that names %s, got %d lines:\n%.6000s", n, newest, lines, e.out+e.err)
		}
		return e
	}
}

func amongSnapshots(t testing.TB, n int) (plan func() processResult) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.backUp(exit.OK)
	k.must(exit.OK, "vault", "get", "--snapshot", k.path("old.db"))
	k.marker("later")
	k.backUp(exit.OK)
	check(t, os.Mkdir(k.path("snaps"), 0o700))
	k.must(exit.OK, "vault", "get", "--snapshot", k.path("snaps", "newest.db"))
	k.configure(func(c *cluster.Config) {
		c.Vault, c.Backup = nil, nil
		c.Snapshots = []cluster.SnapshotPlace{{Host: c.Hosts[0].Name, Path: k.path("snaps")}}
	})
	old, err := os.ReadFile(k.path("old.db"))
	check(t, err)
	return k.planAmong(n, "newest.db", func(i int) {
		file, at := k.path("snaps", fmt.Sprintf("%04d.db", i)), time.Now().Add(-time.Duration(i+1)*time.Hour)
		check(t, os.WriteFile(file, old, 0o600))
		check(t, os.Chtimes(file, at, at))
	})
}

func amongBackups(t testing.TB, n int) (plan func() processResult) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	id := k.backUp(exit.OK)
	return k.planAmong(n, id, k.olderCopies(id, false))
}

// olderCopies returns a function that adds a copy of a backup, dated i+1 hours before it.
func (k *vaultFixture) olderCopies(id string, proven bool) (add func(i int)) {
	t := k.t
	line, err := os.ReadFile(k.path("sign"))
	check(t, err)
	key, err := catalog.ParsePrivate(string(line))
	check(t, err)
	signed, err := os.ReadFile(k.path("disk1", "backups", id, "manifest.json"))
	check(t, err)
	var first catalog.Manifest
	check(t, catalog.Verify(catalog.KindManifest, signed, []ed25519.PublicKey{key.Public().(ed25519.PublicKey)}, &first))
	return func(i int) {
		m := first
		m.ID, m.Created = fmt.Sprintf("old-%04d", i), first.Created.Add(-time.Duration(i+1)*time.Hour)
		docs := map[string][]byte{}
		docs["manifest.json"], err = catalog.Sign(catalog.KindManifest, m, key)
		check(t, err)
		docs["receipts.1-0.json"], err = catalog.Sign(catalog.KindReceipts,
			[]catalog.Receipt{{Backup: m.ID, Target: "disk1", When: m.Created}, {Backup: m.ID, Target: "disk2", When: m.Created}}, key)
		check(t, err)
		if proven {
			docs["proof.1-0.json"], err = catalog.Sign(catalog.KindProof, catalog.Proof{Backup: m.ID, When: m.Created, Passed: true, Level: 4}, key)
			check(t, err)
		}
		for _, disk := range []string{"disk1", "disk2"} {
			dir := k.path(disk, "backups", m.ID)
			check(t, os.Mkdir(dir, 0o700))
			for name, b := range docs {
				check(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
			}
			for _, p := range m.Parts {
				check(t, os.Link(k.path(disk, "backups", id, p.Object), filepath.Join(dir, p.Object)))
			}
		}
	}
}
