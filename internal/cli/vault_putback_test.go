package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

// TestIntegrationVaultPutBack restores keys from one target to reinstalled hosts, including over SSH
// to a host that the backup's salvor.yaml calls local. It must not write to a host that runs etcd or
// is a different host, and must not overwrite existing files.
func TestIntegrationVaultPutBack(t *testing.T) {
	ssh := sshtest.Start(t, "SetEnv "+faultsEnv+"={}")
	k := newVaultFixture(t)
	pki, manifest := k.path("plane", "pki", "ca.key"), k.path("plane", "manifests", "etcd.yaml")
	for _, path := range []string{pki, manifest} {
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, []byte("of the backup: "+path), 0o600))
	}
	k.configure(func(c *cluster.Config) {
		c.Backup.Files = []string{k.path("plane")}
		for i := range c.Hosts { // one over SSH, the others as they are
			if i == 0 {
				c.Hosts[i] = cluster.Host{Name: c.Hosts[i].Name, Via: cluster.ViaSSH, Address: ssh.User + "@" + ssh.Address(), Identities: []string{ssh.Identity},
					KnownHosts: ssh.KnownHosts, StateDir: c.Hosts[i].StateDir}
			}
		}
	})
	k.must(exit.OK, "vault", "init")
	id := k.backUp(exit.OK)
	k.must(exit.OK, "vault", "prove")
	k.must(exit.OK, "vault", "key", "check") // records the signer
	names := []string{k.cluster.Config().Hosts[0].Name, k.cluster.Config().Hosts[1].Name}
	hosts := []string{"--only-host", names[0], "--only-host", names[1]}
	blank := func(code int, args ...string) processResult {
		t.Helper()
		return k.runWithoutConfig(code, slices.Concat([]string{"vault", "put-back", "--target", k.path("disk1"), "--identity", k.path("key.txt"), "--cases", k.path("cases")}, hosts, args)...)
	}
	if e := blank(exit.OK, "--yes"); strings.Contains(e.out, " 0 identical") || !strings.Contains(e.out, names[0]+": 0 written, 0 replaced") {
		t.Errorf("want no changes while nothing is missing:\n%s", e.out)
	}
	check(t, os.Remove(pki))
	if e := blank(exit.Unseen, "--yes"); !strings.Contains(e.out, "is running on the host") || exists(pki) {
		t.Errorf("want a refusal while etcd is running:\n%s", e.out)
	}
	check(t, k.cluster.KillAll())
	check(t, os.RemoveAll(k.path("plane", "manifests")))
	for path, text := range map[string]string{k.path("plane", "hosts"): "of the new machine"} {
		check(t, os.WriteFile(path, []byte(text), 0o644))
	}
	e := blank(exit.OK, "--dry-run")
	if !strings.Contains(e.out, "2 missing") || !strings.Contains(e.out, "nothing was changed") || exists(pki) {
		t.Errorf("the dry run:\n%s", e.out)
	}
	blank(exit.Stopped).wantStderr(t, "add --yes")
	if exists(pki) {
		t.Fatal("written without approval")
	}
	// All hosts share one file system, so the first one restores the files for the others.
	e = blank(exit.OK, "--yes")
	if !strings.Contains(e.out, names[0]+": 2 written, 0 replaced") || !strings.Contains(e.out, "Wrote salvor.yaml") || !strings.Contains(e.out, "salvor recover") {
		t.Errorf("put back:\n%s%s", e.out, e.err)
	}
	for _, path := range []string{pki, manifest} {
		if b, err := os.ReadFile(path); err != nil || string(b) != "of the backup: "+path {
			t.Errorf("%s: %q, %v", path, b, err)
		}
	}
	// An existing file is kept unless --replace names it.
	check(t, os.WriteFile(pki, []byte("another key"), 0o600))
	if e := blank(exit.OK, "--yes", id); !strings.Contains(e.out, "keep     "+pki+": content") || !strings.Contains(e.out, "0 written, 0 replaced") {
		t.Errorf("want the differing file kept:\n%s", e.out)
	}
	both := hosts
	hosts = hosts[:2] // two hosts on one file system would undo each other's rollback
	e = blank(exit.OK, "--yes", "--replace", k.path("plane"))
	if b, err := os.ReadFile(pki); err != nil || !strings.HasPrefix(string(b), "of the backup") {
		t.Errorf("not replaced: %q, %v\n%s", b, err, e.out)
	}
	_, rest, _ := strings.Cut(e.out, "the previous files are in ")
	aside, _, _ := strings.Cut(rest, "\n")
	if b, err := os.ReadFile(filepath.Join(aside, pki)); err != nil || string(b) != "another key" {
		t.Errorf("set aside in %q: %q, %v\n%s", aside, b, err, e.out)
	}
	_, rest, _ = strings.Cut(e.out, "`salvor case rollback ")
	caseName, _, _ := strings.Cut(rest, "`")
	k.must(exit.OK, "verify", caseName)
	k.must(exit.OK, "rollback", caseName, "--yes")
	if b, err := os.ReadFile(pki); err != nil || string(b) != "another key" {
		t.Errorf("rolled back: %q, %v", b, err)
	}
	k.must(exit.Verdict, "verify", caseName)
	blank(exit.Usage, "--address", "nobody=root@10.0.0.1")
	hosts = both
	// A host that was local when the backup was taken is remote now. --address gives its address, and it
	// is then reached like any other host.
	e = blank(exit.Findings, "--yes", "--address", names[1]+"="+ssh.User+"@"+ssh.Address())
	if !strings.Contains(e.out, "NOT DONE  "+names[1]+": ") || !strings.Contains(e.out, "known-hosts accept "+names[1]) || !strings.Contains(e.out, names[0]+": 0 written") {
		t.Errorf("want the unknown host key reported:\n%s", e.out)
	}
}

func TestIntegrationPutBackContinuesAfterAFailedCopy(t *testing.T) {
	k := newVaultFixture(t)
	key := k.path("plane", "ca.key")
	check(t, os.Mkdir(k.path("plane"), 0o755))
	check(t, os.WriteFile(key, []byte("of the backup"), 0o600))
	k.configure(func(c *cluster.Config) { c.Backup.Files = []string{k.path("plane")} })
	k.must(exit.OK, "vault", "init")
	k.backUp(exit.OK)
	check(t, k.cluster.KillAll())
	check(t, os.Remove(key))
	broken, other := k.cluster.Config().Hosts[0], k.cluster.Config().Hosts[1]
	check(t, os.MkdirAll(broken.StatePath(), 0o700))
	check(t, os.WriteFile(broken.FetchedPath(), nil, 0o600)) // a file where the directory belongs

	k.must(exit.Unseen, "vault", "put-back", "--yes", "--only-host", broken.Name).wantStdout(t, "NOT DONE "+broken.Name)
	k.must(exit.Findings, "vault", "put-back", "--yes", "--only-host", broken.Name, "--only-host", other.Name).
		wantStdout(t, "NOT DONE "+broken.Name, other.Name+": 1 written")
	if !exists(key) {
		t.Error("the file was not put back")
	}
}
