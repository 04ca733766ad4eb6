package cli

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// plansAmong holds `plan` against 500 and 5,000 backups, which more adds by their numbers.
// What counts is its time on a processor: a busy machine does not make that much longer.
func (k *keeping) plansAmong(newest string, more func(i int)) {
	k.t.Helper()
	check(k.t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(k.t, os.RemoveAll(m.DataDir))
	}
	var spent []time.Duration
	made := 0
	for _, n := range []int{500, 5000} {
		for ; made < n; made++ {
			more(made)
		}
		e := k.must(codeOK, "plan", "--budget", "50s")
		if lines := strings.Count(e.out+e.err, "\n"); lines > 60 || !strings.Contains(e.out, newest) {
			k.t.Errorf("%d backups: want one screen that names %s, got %d lines:\n%.6000s", n, newest, lines, e.out+e.err)
		}
		spent = append(spent, e.spent)
	}
	k.t.Logf("500 backups: %s, 5,000: %s", spent[0], spent[1])
	if spent[1] > 10*time.Second || spent[1] > 12*spent[0] {
		k.t.Errorf("500 backups take %s of a processor, 5,000 take %s: want under 10 s, and no more than their number explains", spent[0], spent[1])
	}
}

func TestPlanAmongThousandsOfSnapshots(t *testing.T) {
	k := newKeeping(t)
	k.must(codeOK, "vault", "init")
	k.backUp(codeOK)
	check(t, os.Mkdir(k.path("snaps"), 0o700))
	k.must(codeOK, "vault", "get", "--snapshot", k.path("snaps", "newest.db"))
	k.configure(func(c *cluster.Config) {
		c.Vault, c.Backup = nil, nil
		c.Snapshots = []cluster.SnapshotPlace{{Host: c.Hosts[0].Name, Path: k.path("snaps")}}
	})
	db := unzip(t, "3.6.16.db.gz")
	sum := sha256.Sum256(db)
	old := append(db, sum[:]...)
	k.plansAmong("newest.db", func(i int) {
		file, at := k.path("snaps", fmt.Sprintf("%04d.db", i)), time.Now().Add(-time.Duration(i+1)*time.Hour)
		check(t, os.WriteFile(file, old, 0o600))
		check(t, os.Chtimes(file, at, at))
	})
}

func TestPlanAmongThousandsOfBackups(t *testing.T) {
	k := newKeeping(t)
	k.must(codeOK, "vault", "init")
	id := k.backUp(codeOK)
	line, err := os.ReadFile(k.path("sign"))
	check(t, err)
	key, err := catalog.ParsePrivate(string(line))
	check(t, err)
	signed, err := os.ReadFile(k.path("disk1", "backups", id, "manifest.json"))
	check(t, err)
	var first catalog.Manifest
	check(t, catalog.Verify(catalog.KindManifest, signed, []ed25519.PublicKey{key.Public().(ed25519.PublicKey)}, &first))
	k.plansAmong(id, func(i int) {
		m := first
		m.ID, m.Created = fmt.Sprintf("old-%04d", i), first.Created.Add(-time.Duration(i+1)*time.Hour)
		docs := map[string][]byte{}
		docs["manifest.json"], err = catalog.Sign(catalog.KindManifest, m, key)
		check(t, err)
		docs["receipts.1-0.json"], err = catalog.Sign(catalog.KindReceipts,
			[]catalog.Receipt{{Backup: m.ID, Target: "disk1", When: m.Created}, {Backup: m.ID, Target: "disk2", When: m.Created}}, key)
		check(t, err)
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
	})
}
