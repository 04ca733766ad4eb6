package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// TestIntegrationVaultKeys checks the errors for a wrong key, a world-readable key, and another cluster's backup.
func TestIntegrationVaultKeys(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.Error, "backup").wantStderr(t, "salvor vault init")
	k.must(exit.OK, "vault", "init")
	id := k.backUp(exit.OK)
	k.must(exit.OK, "vault", "init", "--new-identity", k.path("other.txt"))
	k.must(exit.Findings, "vault", "key", "check", "--identity", k.path("other.txt"))
	k.must(exit.Error, "vault", "get", "--identity", k.path("other.txt"), "--snapshot", k.path("x.db")).wantStderr(t, "none of the keys can decrypt this backup")
	k.must(exit.Error, "vault", "prove", "--identity", k.path("other.txt")).wantStderr(t, "none of the keys")
	k.must(exit.Error, "vault", "get", "--of", "8e9e05c52164694d", id, "--snapshot", k.path("x.db")).wantStderr(t, "backup is from another cluster")
	k.must(exit.Usage, "vault", "ls", "--target", "ftp://x")
	check(t, os.Chmod(k.path("key.txt"), 0o644))
	k.must(exit.Error, "vault", "get", "--snapshot", k.path("x.db")).wantStderr(t, "chmod 600")
	if _, err := os.Stat(k.path("x.db")); err == nil {
		t.Error("a failed fetch wrote a snapshot")
	}
}

// TestIntegrationVaultKeysOfSeveralHosts uses two hosts with separate signing keys. One trusts the other's
// backups only once it is configured to, and vault init must print how.
func TestIntegrationVaultKeysOfSeveralHosts(t *testing.T) {
	k := newVaultFixture(t)
	var first, second struct {
		Verify string
		Others []string
	}
	k.document(exit.OK, &first, "vault", "init")
	id := k.backUp(exit.OK)
	other := func(trusted ...string) {
		k.configure(func(c *cluster.Config) { c.Vault.SigningKey, c.Vault.Trusted = k.path("sign2"), trusted })
	}
	other()
	k.document(exit.OK, &second, "vault", "init")
	if !slices.Equal(second.Others, []string{first.Verify}) || second.Verify == first.Verify {
		t.Errorf("first %+v, second %+v", first, second)
	}
	k.must(exit.Findings, "vault", "ls").wantStderr(t, "disk1, backup "+id, "add it to vault.trusted", first.Verify)
	e := k.must(exit.OK, "vault", "init")
	line := fmt.Sprintf("trusted: [%s, %s]\n", second.Verify, first.Verify)
	if !strings.Contains(e.out, line) {
		t.Errorf("the output lacks %q:\n%s", line, e.out)
	}
	other(first.Verify)
	if e := k.must(exit.OK, "vault", "init"); !strings.Contains(e.out, "does not list this host's key") || !strings.Contains(e.out, "["+first.Verify+", "+second.Verify+"]") {
		t.Errorf("the host's own untrusted key is not reported:\n%s", e.out)
	}
	other(first.Verify, second.Verify)
	if e := k.must(exit.OK, "vault", "init"); strings.Contains(e.out, "trusted: [") {
		t.Errorf("got a suggestion although all keys are trusted:\n%s", e.out)
	}
	k.must(exit.OK, "vault", "ls")
	k.must(exit.OK, "vault", "prove", id)
}
