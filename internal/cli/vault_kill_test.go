package cli

import (
	"cmp"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/test/sample"
)

// TestIntegrationVaultKilled sends SIGKILL at random times to the commands that write to the vault.
// A backup must be complete or absent, intact backups must survive, and later runs must clean up.
// SALVOR_KILLS sets how often each command is killed.
func TestIntegrationVaultKilled(t *testing.T) {
	k := newVaultFixture(t)
	k.configure(func(c *cluster.Config) {
		c.Vault.Tiers = []cluster.VaultTier{{Name: "hot", For: cluster.Span(time.Nanosecond)}} // everything but the last proven backup expires
		c.Backup.Scratch = k.path("scratch")
	})
	check(t, os.Mkdir(k.path("scratch"), 0o700))
	k.must(exit.OK, "vault", "init")
	k.must(exit.OK, "backup", "--prove")
	cfg, err := config.Load(k.path("salvor.yaml"))
	check(t, err)
	kills := sample.Size(20, 50)
	rng := rand.New(rand.NewPCG(0x5a19, 1))
	commands := [][]string{{"backup"}, {"vault", "prove"}, {"backup", "--prove"}, {"vault", "prune"}, {"vault", "complete"}}
	if n, err := strconv.Atoi(os.Getenv("SALVOR_KILLS")); err == nil {
		kills = n * len(commands) // n of each
	}
	died := map[string]int{}
	span := map[int]time.Duration{} // the maximum delay before the kill, adapted to each command's duration
	for i := range kills {
		command := commands[i%len(commands)]
		before := k.intactBackups(cfg)
		p, finish := k.start(faults{}, command...)
		limit := cmp.Or(span[i%len(commands)], 200*time.Millisecond)
		time.Sleep(5*time.Millisecond + time.Duration(rng.Int64N(int64(limit))))
		_ = p.Kill() // it may have exited
		if finish().killed {
			died[command[len(command)-1]]++
			limit = limit * 11 / 10
		} else {
			limit = limit * 3 / 4
		}
		span[i%len(commands)] = min(max(limit, 20*time.Millisecond), 2*time.Second)
		after := k.intactBackups(cfg)
		for id, kept := range before {
			if _, there := after[id]; !there && (kept || command[len(command)-1] != "prune") {
				t.Fatalf("kill %d, of %v: backup %s was intact and is gone", i, command, id)
			}
		}
	}
	t.Logf("died %v", died)
	total := 0
	for _, n := range died {
		total += n
	}
	if total < kills/2 {
		t.Errorf("only %d of %d were killed in time", total, kills)
	}
	k.must(exit.OK, "backup", "--prove")
	k.must(exit.OK, "vault", "complete")
	k.must(exit.OK, "vault", "prune")
	k.must(exit.OK, "vault", "check", "--all")
	if left, err := filepath.Glob(k.path("scratch", "*")); err != nil || len(left) != 0 {
		t.Errorf("test restores left files behind: %v, %v", left, err)
	}
	if e := k.must(exit.OK, "vault", "get", "--snapshot", k.path("snap.db")); !strings.Contains(e.out, "proven") {
		t.Errorf("no proven backup at the end:\n%s", e.out)
	}
}

// intactBackups returns the backups that have an intact copy, and whether the policy keeps each.
func (k *vaultFixture) intactBackups(cfg cluster.Config) map[string]bool {
	k.t.Helper()
	v, err := backup.Open(cfg.Vault, backup.Options{})
	check(k.t, err)
	defer v.Close()
	cat, err := v.List(k.t.Context())
	check(k.t, err)
	for _, p := range cat.Problems {
		if p.Code != vault.Leftover && p.Code != vault.KeysFromVault {
			k.t.Fatalf("%s", backup.ProblemText(p))
		}
	}
	kept := map[string]bool{}
	for _, d := range retention.Keep(cat.Entries, v.Policy, time.Now()).Keep {
		kept[d.Backup] = true
	}
	all := map[string]bool{}
	for _, e := range cat.Entries {
		if e.Recoverable() {
			all[e.Manifest.ID] = kept[e.Manifest.ID]
		}
	}
	return all
}
