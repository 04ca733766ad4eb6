package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// TestIntegrationRecoverFromTheVault loses every disk and one of two targets. recover must find the backup by
// itself, report the loss, and use the remaining copy.
func TestIntegrationRecoverFromTheVault(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	revision, hash := k.hash()
	id := k.backUp(exit.OK)
	k.must(exit.OK, "vault", "prove")
	check(t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(t, os.RemoveAll(m.DataDir))
	}
	check(t, os.RemoveAll(k.path("disk1")))

	var d diagnose.Diagnosis
	check(t, os.Rename(k.path("disk2"), k.path("away"))) // an unreachable vault must not count as empty
	k.document(exit.Unseen, &d, "diagnose")
	if _, ok := d.Chosen(); ok || d.Level.Data != diagnose.DUnknown {
		t.Errorf("level %s, candidates %+v", d.Level, d.Candidates)
	}
	k.must(exit.Unseen, "plan")
	check(t, os.Rename(k.path("away"), k.path("disk2")))
	d = diagnose.Diagnosis{}
	k.document(exit.Findings, &d, "diagnose")
	c, ok := d.Chosen()
	if !ok || c.ID != "vault:"+id || c.Integrity != selection.Intact || c.Revision.Value < revision || d.Level.Data != diagnose.D2 {
		t.Fatalf("level %s, candidates %+v", d.Level, d.Candidates)
	}
	if c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "disk1") {
		t.Errorf("the loss does not mention that disk1 may have a newer backup: %v", c.Loss.Doubt)
	}
	k.planAndCleanUp()
	k.must(exit.Error, "recover", "--source", "vault:none", "--accept-loss", "unknown").wantStderr(t, `there is no backup "none"`)
	e := k.must(exit.OK, "recover", "--accept-loss", "unknown")
	e.wantStderr(t, "fetching backup "+id, "from disk2")
	if left, err := os.ReadDir(k.path("cases")); err != nil || strings.Contains(list(left), ".fetching-") {
		t.Errorf("left behind: %s, %v", list(left), err)
	}
	cfg := k.cluster.Config()
	found, globErr := filepath.Glob(cfg.Hosts[0].StatePath() + "/fetched/*/" + id + ".db")
	if check(t, globErr); len(found) != 1 {
		t.Fatalf("the backup is not where the recovery read it: %v", found)
	}
	brought := found[0]
	h, err := datadir.HashKVOf(t.Context(), brought, revision)
	check(t, err)
	if h.Hash != hash {
		t.Errorf("HashKV at %d is %d, it was %d", revision, h.Hash, hash)
	}
	if l, ok := datadir.LoadVerified(brought); !ok || l.Content.Revision < revision {
		t.Errorf("the result of checking the fetched backup is no longer valid: %v, %+v", ok, l)
	}
	info, err := os.Stat(brought)
	check(t, err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("%s has mode %s", brought, info.Mode())
	}
	secrets := filepath.Dir(brought)
	// Another operator does not have the case, but the host's mirror does.
	check(t, os.Rename(k.path("cases"), k.path("mine")))
	k.must(exit.Stopped, "cleanup", filepath.Base(secrets)).wantStderr(t, "using the mirror on", "add --yes")
	if !exists(brought) {
		t.Error("cleanup removed a backup without approval")
	}
	check(t, os.RemoveAll(k.path("cases")))
	check(t, os.Rename(k.path("mine"), k.path("cases")))
	k.must(exit.OK, "cleanup", filepath.Base(secrets), "--yes") // no old data was left to lose
	if exists(secrets) {
		t.Errorf("%s is still there after the clean-up", secrets)
	}
	if after, _ := k.hash(); after <= revision {
		t.Errorf("revision %d after the recovery, %d before", after, revision)
	}
}

// planAndCleanUp saves a plan twice, deletes the first case's directory, and cleans up
// after both.
func (k *vaultFixture) planAndCleanUp() {
	k.t.Helper()
	host := k.cluster.Config().Hosts[0]
	k.must(exit.Error, "cleanup", "20200101-000000-demo-0000", "--yes").wantStderr(k.t, "either as a path or below")
	for i, want := range []string{"fetched", "planned"} {
		k.must(exit.OK, "plan").wantStderr(k.t, "until `salvor case cleanup ")
		left, err := filepath.Glob(host.StatePath() + "/fetched/*")
		if check(k.t, err); len(left) != 1 {
			k.t.Fatalf("%d fetched backups", len(left))
		}
		name := filepath.Base(left[0])
		if i == 0 {
			check(k.t, os.RemoveAll(k.path("cases", name)))
		}
		if l := k.caseLine(name); l.State != want || !slices.Equal(l.Fetched, []string{host.Name}) {
			k.t.Errorf("listed as %+v, want it %s", l, want)
		}
		k.must(exit.Stopped, "cleanup", name)
		k.must(exit.OK, "cleanup", name, "--yes").wantStderr(k.t, "stays in the vault")
		if exists(left[0]) {
			k.t.Errorf("%s is still there after the clean-up", left[0])
		}
		if l := k.caseLine(name); len(l.Fetched) > 0 {
			k.t.Errorf("still listed as %+v", l)
		}
	}
	k.must(exit.Error, "cleanup", k.newestCase().Name(), "--yes").wantStderr(k.t, "nothing to clean up")
}

// caseLine returns a case's entry in `salvor case list`, or the zero value if it is not listed.
func (k *vaultFixture) caseLine(name string) cases.Line {
	k.t.Helper()
	var list struct{ Cases []cases.Line }
	k.document(exit.OK, &list, "cases")
	for _, l := range list.Cases {
		if l.Name == name {
			return l
		}
	}
	return cases.Line{}
}

// TestIntegrationRecoverOnFreshHost recovers with a new salvor.yaml that has no vault, and without
// the signing key. The binary, the private key and the target must be enough.
func TestIntegrationRecoverOnFreshHost(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	revision, hash := k.hash()
	id := k.backUp(exit.OK)
	check(t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(t, os.RemoveAll(m.DataDir))
	}
	k.must(exit.OK, "vault", "key", "check") // records the signer
	check(t, os.Remove(k.path("sign")))
	k.configure(func(c *cluster.Config) { c.Vault, c.Backup = nil, nil })

	k.must(exit.Usage, "recover", "--identity", k.path("key.txt")).wantStderr(t, "--target")
	k.must(exit.Usage, "recover", "--target", "ftp://x")
	e := k.must(exit.NoCandidate, "recover", "--yes")
	if !strings.Contains(e.out, "--target") {
		t.Errorf("the output does not mention --target:\n%s", e.out)
	}
	k.must(exit.Unseen, "recover", "--yes", "--target", k.path("cases")) // a directory that is not a vault proves nothing
	blank := []string{"--target", k.path("disk2"), "--identity", k.path("key.txt")}
	var d diagnose.Diagnosis
	k.document(exit.Findings, &d, append([]string{"diagnose"}, blank...)...)
	if c, ok := d.Chosen(); !ok || c.ID != "vault:"+id || c.Loss.Proven {
		t.Fatalf("candidates %+v", d.Candidates)
	}
	k.must(exit.Error, "recover", "--accept-loss", "unknown", "--target", k.path("disk2")).wantStderr(t, "no private key", "--identity")
	k.must(exit.Stopped, append([]string{"recover", "--yes"}, blank...)...)
	k.must(exit.OK, append([]string{"recover", "--accept-loss", "unknown"}, blank...)...)
	if after, now := k.hash(); after <= revision || now == hash {
		t.Errorf("revision %d after the recovery, %d before", after, revision)
	}
}

func list(entries []os.DirEntry) string {
	var b bytes.Buffer
	for _, e := range entries {
		b.WriteString(e.Name() + " ")
	}
	return b.String()
}
