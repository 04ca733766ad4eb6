package cli

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationBackupOfDivergedMembers changes a value in the db of the member that backups come from.
func TestIntegrationBackupOfDivergedMembers(t *testing.T) {
	k := newVaultFixture(t)
	told := k.webhook()
	k.always = func(c *cluster.Config) {
		c.Vault.Objectives.Survives = cluster.DamagedData
		c.Witnesses = nil // nothing writes the demo's witness file, without which the health is unknown
		c.Backup.Schedule, c.Backup.WebhookFile = "0 0 1 1 *", k.path("hook")
	}
	k.configure(func(*cluster.Config) {})
	k.must(exit.OK, "vault", "init")
	const key = "/registry/configmaps/default/price"
	client, err := k.cluster.Client()
	check(t, err)
	defer client.Close()
	_, err = client.Put(wait.Context(t), key, `{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"price","namespace":"default"},"data":{"v":"RIGHTVALUE"}}`)
	check(t, err)
	k.waitApplied()
	var first command.BackupDocument
	k.document(exit.OK, &first, "backup")
	if c := first.Manifest.Comparison; c == nil || len(c.Agreed) != 3 {
		t.Fatalf("got the comparison %+v, want three members that agree", c)
	}
	cfg := k.cluster.Config()
	damaged, _ := cfg.Member(strings.Fields(first.Manifest.Source)[1])
	replace := func(old, with string) {
		check(t, k.cluster.Stop(wait.Context(t)))
		db, err := os.ReadFile(damaged.DB())
		check(t, err)
		check(t, os.WriteFile(damaged.DB(), bytes.ReplaceAll(db, []byte(old), []byte(with)), 0o600))
		check(t, k.cluster.Start(wait.Context(t)))
	}
	replace("RIGHTVALUE", "WRONGVALUE")

	k.must(exit.Findings, "backup", "--prove").wantStdout(t, "PROVEN", "The data of "+damaged.Name+" differed")
	k.must(exit.OK, "snapshot", "get", "vault:newest", key).wantStdout(t, "RIGHTVALUE")
	k.must(exit.Findings, "status", "--budget", "2m").wantStdout(t, "the data of "+damaged.Name+" differed", "salvor diagnose --hash")
	k.must(exit.Findings, "vault", "status")
	k.must(exit.OK, "agent", "--once")

	// Hosts that cannot read the db files are compared by their snapshots.
	k.configure(func(c *cluster.Config) {
		for i := range c.Members {
			c.Members[i].DataDir += "-elsewhere"
		}
	})
	k.must(exit.Findings, "backup", "--prove").wantStdout(t, "PROVEN", "The data of "+damaged.Name+" differed")

	// One member alone cannot show that it has the cluster's data.
	k.configure(func(c *cluster.Config) { c.Members = []cluster.Member{damaged} })
	k.must(exit.Error, "backup", "--prove").wantStderr(t, "only 1 of 3 members")
	k.configure(func(*cluster.Config) {})

	// With one member down, nothing shows which of the other two is right.
	other := cfg.Members[slices.IndexFunc(cfg.Members, func(m cluster.Member) bool { return m.Name != damaged.Name })]
	check(t, k.cluster.Kill(other.Name))
	k.must(exit.Verdict, "backup", "--prove").wantStdout(t, "NOT PROVEN", "no majority")

	replace("WRONGVALUE", "RIGHTVALUE")
	k.must(exit.OK, "agent", "--once")
	k.must(exit.OK, "status", "--budget", "2m")
	if want := []string{"demo finding", "demo finding-recovery"}; !slices.Equal(told(), want) {
		t.Errorf("got notifications %q, want %q", told(), want)
	}
}
