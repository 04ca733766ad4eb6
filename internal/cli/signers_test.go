package cli

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// TestIntegrationRecoveryKeyVerifiesTheSigner recovers with only a target and a key, after another setup
// has written a newer backup there. That setup knows the public key.
func TestIntegrationRecoveryKeyVerifiesTheSigner(t *testing.T) {
	s := newBackupOnlyFixture(t)
	var own command.VaultInitDocument
	s.document(exit.OK, &own, "vault", "init", "--new-identity", s.path("new.key"))
	recipients := []string{s.recipient, own.Recipient}
	s.configure(func(c *cluster.Config) { c.Vault.Recipients = recipients })
	s.put("whose", "ours")
	s.backUp(exit.OK)
	unnamed := []string{"--target", s.path("disk1"), "--identity", s.path("key.txt")}
	s.runWithoutConfig(exit.OK, append([]string{"vault", "key", "check"}, unnamed...)...).wantStderr(t, "does not name the signer")

	s.configure(func(c *cluster.Config) {
		c.Vault.Recipients, c.Vault.SigningKey, c.Vault.Targets = recipients, s.path("other.sign"), c.Vault.Targets[:1]
	})
	var other command.VaultInitDocument
	s.document(exit.OK, &other, "vault", "init")
	s.put("whose", "theirs")
	forged := s.backUp(exit.OK)
	s.lose(allMembers...)
	s.configure(func(c *cluster.Config) { c.Vault, c.Backup = nil, nil })

	// A key that names no signer cannot choose between two, and no flag for the loss approves a single one.
	s.must(exit.Unseen, append([]string{"recover", "--accept-loss", "unknown"}, unnamed...)...).wantStdout(t, "several signers", "--trust")
	s.must(exit.Error, append([]string{"restore", "vault:" + forged, "--accept-loss", "unknown"}, unnamed...)...).wantStderr(t, "several signers")
	extract := [][]string{{"vault", "get", "--bundle", s.path("untrusted")}, {"export", "vault:newest", "--to", s.path("exported")}}
	for _, command := range extract {
		s.runWithoutConfig(exit.Error, append(command, unnamed...)...).wantStderr(t, "several signers")
	}
	s.runWithoutConfig(exit.OK, append([]string{"vault", "ls"}, unnamed...)...).wantStdout(t, forged)
	single := []string{"--target", s.path("disk2"), "--identity", s.path("key.txt")}
	s.must(exit.Stopped, append([]string{"recover", "--accept-loss", "unknown"}, single...)...).wantStderr(t, "UNTRUSTED", own.Verify, "--trust")
	s.must(exit.Stopped, "apply", s.newestCase().Dir, "--accept-loss", "unknown").wantStderr(t, "UNTRUSTED")
	s.runWithoutConfig(exit.Stopped, append([]string{"snapshot", "restore", "vault:newest", "--data-dir", s.cluster.DataDir("m1")}, single...)...).wantStderr(t, "UNTRUSTED", "--trust")
	for _, command := range extract {
		s.runWithoutConfig(exit.Stopped, append(command, single...)...).wantStderr(t, "UNTRUSTED", own.Verify, "--trust")
	}
	if exists(s.cluster.DataDir("m1")) {
		t.Fatal("an untrusted backup was restored")
	}
	s.must(exit.Usage, append([]string{"recover", "--trust", "nonsense"}, single...)...).wantStderr(t, "salvor-verify-1:")

	s.must(exit.OK, "recover", "--accept-loss", "unknown", "--target", s.path("disk1"), "--identity", s.path("new.key")).
		wantStderr(t, "a newer backup is ignored", other.Verify)
	s.connect()
	s.wantValue("whose", "ours")

	// A check with --trust makes the old key as good as the new one.
	s.runWithoutConfig(exit.OK, append([]string{"vault", "key", "check", "--trust", own.Verify}, single...)...).wantStderr(t, "now names")
	s.runWithoutConfig(exit.OK, append([]string{"vault", "get", "--snapshot", s.path("got.db")}, unnamed...)...).wantStderr(t, forged)
}

func TestIntegrationPlainBackupIsRefusedWithAKey(t *testing.T) {
	k := newVaultFixture(t)
	k.configure(func(c *cluster.Config) { c.Vault.Plain, c.Vault.Recipients, c.Vault.Identity = true, nil, "" })
	var made command.VaultInitDocument
	k.document(exit.OK, &made, "vault", "init")
	k.backUp(exit.OK)
	get := []string{"vault", "get", "--snapshot", k.path("got.db"), "--target", k.path("disk1"), "--identity", k.path("key.txt")}
	k.runWithoutConfig(exit.Error, get...).wantStderr(t, "not encrypted")
	k.runWithoutConfig(exit.Error, append([]string{"export", "vault:newest", "--to", k.path("exported")}, get[4:]...)...).wantStderr(t, "not encrypted")
	if _, err := os.Stat(k.path("got.db")); err == nil {
		t.Error("the plain backup was fetched")
	}
	k.runWithoutConfig(exit.OK, append(get, "--trust", made.Verify)...)
}
