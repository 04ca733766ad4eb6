package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/wait"
)

// vaultFixture is a running cluster with a vault on two directories.
type vaultFixture struct {
	*fixture
	recipient string
	// always, if not nil, is applied to every salvor.yaml that configure writes.
	always func(*cluster.Config)
}

func newVaultFixture(t testing.TB) *vaultFixture {
	t.Helper()
	if test, ok := t.(*testing.T); ok {
		test.Parallel()
	}
	return newVaultFixtureIn(t, t.TempDir(), takeTemplate(t))
}

func newVaultFixtureIn(t testing.TB, dir string, template *demo.Template) *vaultFixture {
	t.Helper()
	k := &vaultFixture{fixture: &fixture{t: t, dir: dir}}
	var err error
	k.cluster, err = copyTemplate(template, k.path("demo"))
	check(t, err)
	t.Cleanup(k.stop)
	ctx := wait.Context(t)
	check(t, k.cluster.Start(ctx))
	id, err := age.GenerateX25519Identity()
	check(t, err)
	k.recipient = id.Recipient().String()
	check(t, os.WriteFile(k.path("key.txt"), []byte(id.String()+"\n"), 0o600))
	for _, d := range []string{"disk1", "disk2"} {
		check(t, os.Mkdir(k.path(d), 0o700))
	}
	k.configure(func(*cluster.Config) {})
	return k
}

// configure writes salvor.yaml.
func (k *vaultFixture) configure(change func(*cluster.Config)) {
	k.t.Helper()
	cfg := k.cluster.Config()
	cfg.Snapshots = nil
	zero, one := 0, 1
	cfg.Vault = &cluster.Vault{Recipients: []string{k.recipient}, Identity: k.path("key.txt"), SigningKey: k.path("sign"),
		Targets:    []cluster.VaultTarget{{Name: "disk1", Dir: k.path("disk1")}, {Name: "disk2", Dir: k.path("disk2"), Media: "nfs"}},
		Objectives: cluster.VaultObjectives{Copies: &one, Media: &one, Offsite: &zero, Offline: &zero}}
	cfg.Backup = &cluster.Backup{Absent: []string{"/etc/kubernetes"}}
	if k.always != nil {
		k.always(&cfg)
	}
	change(&cfg)
	if _, err := config.Save(k.path("salvor.yaml"), cfg, config.SaveOptions{Force: true}); err != nil {
		k.t.Fatal(err)
	}
}

// document runs a command with -o json, and decodes its output.
func (k *vaultFixture) document(code int, into any, args ...string) {
	k.t.Helper()
	e := k.must(code, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(e.out), into); err != nil {
		k.t.Fatalf("%v: %v\n%s", args, err, e.out)
	}
}

// backUp takes a backup without a test restore, and returns its ID.
func (k *vaultFixture) backUp(code int) string {
	k.t.Helper()
	var done struct {
		Manifest struct {
			ID       string
			Revision int64
			Missing  []struct{ Code string }
			Cluster  struct{ Name, ID string }
		}
		Targets []command.TargetLine
	}
	k.document(code, &done, "backup", "--prove=false")
	if done.Manifest.Cluster.ID == "" || done.Manifest.Revision == 0 {
		k.t.Errorf("the manifest lacks the cluster ID or the revision: %+v", done)
	}
	return done.Manifest.ID
}

// waitApplied waits until every member has applied the acknowledged writes. A write needs only a
// majority, so a member's snapshot or data dir can lack it until then.
func (k *vaultFixture) waitApplied() {
	k.t.Helper()
	check(k.t, k.cluster.Ready(wait.Context(k.t)))
}

// hash returns the revision and the HashKV of the running cluster.
func (k *vaultFixture) hash() (int64, uint32) {
	k.t.Helper()
	cfg := k.cluster.Config()
	c, err := etcd.Dial(k.t.Context(), cfg.Members[0].ClientURLs, cfg.Client)
	check(k.t, err)
	defer c.Close()
	h, err := c.HashKV(k.t.Context(), 0)
	check(k.t, err)
	return h.Revision, h.Hash
}

// TestIntegrationVaultAllLost backs up a cluster, loses every member and salvor.yaml, and recovers the data on
// a fresh host from one target.
func TestIntegrationVaultAllLost(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	revision, hash := k.hash()
	id := k.backUp(exit.OK)
	k.must(exit.OK, "vault", "prove")
	k.must(exit.OK, "vault", "status")
	k.must(exit.OK, "vault", "key", "check")
	k.must(exit.OK, "vault", "check")

	check(t, k.cluster.KillAll())
	cfg := k.cluster.Config()
	for _, m := range cfg.Members {
		check(t, os.RemoveAll(m.DataDir))
	}
	check(t, os.RemoveAll(k.path("disk1")))
	signer := k.signer()
	// Simulate a fresh host: the only salvor.yaml is the one in the backup.
	was, err := os.ReadFile(k.path("salvor.yaml"))
	check(t, err)
	check(t, os.Rename(k.path("salvor.yaml"), k.path("was.yaml")))
	blank := []string{"--target", k.path("disk2"), "--identity", k.path("key.txt")}
	k.runWithoutConfig(exit.OK, append([]string{"vault", "ls"}, blank...)...)
	e := k.runWithoutConfig(exit.OK, append([]string{"vault", "get", "--trust", signer, "--snapshot", k.path("snap.db"), "--bundle", k.path("plane"), "--salvor-yaml", k.path("salvor.yaml")}, blank...)...)
	if !strings.Contains(e.out, id) || !strings.Contains(e.out, "proven 20") {
		t.Errorf("the output does not name the proven backup:\n%s", e.out)
	}
	now, err := config.Load(k.path("salvor.yaml"))
	check(t, err)
	before, err := config.Parse("was", was)
	check(t, err)
	if now.Cluster != before.Cluster || len(now.Members) != 3 || len(now.Vault.Targets) != 2 {
		t.Errorf("the fetched salvor.yaml differs from the original: %+v", now)
	}
	h, err := datadir.HashKVOf(t.Context(), k.path("snap.db"), revision)
	check(t, err)
	if h.Hash != hash {
		t.Errorf("HashKV at %d is %d, it was %d", revision, h.Hash, hash)
	}
	blank = append(blank, "--trust", backup.TrustedKeys(*before.Vault)[0])
	e = k.runWithoutConfig(exit.OK, append([]string{"snapshot", "restore", "vault:newest", "--data-dir", k.path("restored"), "--new-token", "--bump-revision", "0"}, blank...)...)
	if !strings.Contains(e.out, id) || !strings.Contains(e.out, "target1") {
		t.Errorf("the output does not name the backup and its target:\n%s", e.out)
	}
	if restored, err := datadir.HashKVOf(t.Context(), k.path("restored", "member", "snap", "db"), revision); err != nil || restored.Hash != hash {
		t.Errorf("restored while it was fetched: HashKV %d, it was %d: %v", restored.Hash, hash, err)
	}
	if _, err := os.Stat(filepath.Join(k.path("plane"), "hosts", cfg.Hosts[0].Name, cfg.Client.Key)); err != nil {
		t.Errorf("the client's key is not in the bundle: %v", err)
	}
	k.recoverFrom(h)
}

// recoverFrom recovers the cluster from the fetched snapshot file.
func (k *vaultFixture) recoverFrom(h datadir.KVHash) {
	k.t.Helper()
	k.configure(func(c *cluster.Config) {
		c.Snapshots = []cluster.SnapshotPlace{{Host: c.Hosts[0].Name, Path: k.path("snap.db")}}
	})
	k.must(exit.OK, "recover", "--accept-loss", "unknown")
	cfg := k.cluster.Config()
	c, err := etcd.Dial(k.t.Context(), cfg.Members[1].ClientURLs, cfg.Client)
	check(k.t, err)
	defer c.Close()
	want, err := datadir.ContentOf(k.t.Context(), k.path("snap.db"), 0)
	check(k.t, err)
	live, err := c.Status(k.t.Context())
	check(k.t, err)
	if live.Revision <= want.Revision || want.Keys != h.Keys {
		k.t.Errorf("revision %d after the recovery, %d before; %d keys, want %d", live.Revision, want.Revision, want.Keys, h.Keys)
	}
}

// runWithoutConfig runs a command line without salvor.yaml, and checks its exit code.
func (k *vaultFixture) runWithoutConfig(code int, args ...string) processResult {
	k.t.Helper()
	e := k.execWithoutConfig(args)
	e.must(k.t, code)
	return e
}

// signer returns the verification key of the vault, which the key file of the fixture does not name.
func (k *vaultFixture) signer() string {
	k.t.Helper()
	public, _, err := backup.SigningKey(k.path("sign"))
	check(k.t, err)
	return public
}

func (k *vaultFixture) execWithoutConfig(args []string) processResult {
	k.t.Helper()
	self, err := os.Executable()
	check(k.t, err)
	cmd := exec.Command(self, args...)
	cmd.Dir = k.t.TempDir()
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "SALVOR_CONFIG=") }), faultsEnv+"={}")
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	_ = cmd.Run() // the caller checks the exit code
	return processResult{code: cmd.ProcessState.ExitCode(), out: out.String(), err: stderr.String()}
}

// TestIntegrationVaultMissingFiles backs up a cluster whose control plane files are missing. The backup must
// succeed, list them, and exit with 3.
func TestIntegrationVaultMissingFiles(t *testing.T) {
	k := newVaultFixture(t)
	k.configure(func(c *cluster.Config) { c.Backup.Absent = nil; c.Backup.Files = []string{"/nowhere/at-all"} })
	k.must(exit.OK, "vault", "init")
	e := k.must(exit.Findings, "backup")
	for _, want := range []string{"/nowhere/at-all", "file does not exist"} {
		if !strings.Contains(e.out, want) {
			t.Errorf("the output lacks %q:\n%s", want, e.out)
		}
	}
	// Files that the manifest records as missing do not fail a test restore.
	k.must(exit.OK, "vault", "prove")
}

// TestIntegrationVaultUnmounted replaces a target with an empty mount point. Salvor must not write to it.
func TestIntegrationVaultUnmounted(t *testing.T) {
	k := newVaultFixture(t)
	if e := k.must(exit.OK, "vault", "init"); strings.Contains(e.out, "NO RECIPIENT") {
		t.Errorf("the configured recipients are reported as missing:\n%s", e.out)
	}
	check(t, os.Rename(k.path("disk2"), k.path("away")))
	check(t, os.Mkdir(k.path("disk2"), 0o700))
	check(t, os.Mkdir(k.path("cases"), 0o700))
	audit := views{"audit": k.must(exit.Findings, "cluster", "audit").out}
	audit.agree(t, "backups", "It is unknown whether there is a recent backup", "audit")
	audit.deny(t, "backups", "There are no backups")
	if e := k.must(exit.Findings, "backup"); !strings.Contains(e.out, "NO COPY            disk2: target disk2: README.txt not found") {
		t.Errorf("the output does not report that disk2 is not mounted:\n%s", e.out)
	}
	k.must(exit.Findings, "vault", "ls").wantStderr(t, "disk2 does not belong to this vault")
	k.must(exit.Error, "vault", "prune").wantStderr(t, "nothing was deleted")
	k.execWithoutConfig([]string{"vault", "ls", "--target", k.path("cases")}).must(t, exit.Unseen)
	if left := k.tree("disk2"); len(left) != 0 {
		t.Errorf("written into an empty mount point: %v", left)
	}
	check(t, os.Remove(k.path("disk2")))
	check(t, os.Rename(k.path("away"), k.path("disk2")))
	k.must(exit.OK, "vault", "complete")
	k.must(exit.OK, "vault", "prove")
	e := k.must(exit.OK, "vault", "status")
	if strings.Contains(e.out, "MISSING") {
		t.Errorf("something is missing:\n%s", e.out)
	}
	k.configure(func(c *cluster.Config) { c.Vault.Objectives = cluster.VaultObjectives{} })
	if e := k.must(exit.Findings, "vault", "status"); strings.Count(e.out, "Copies: 2, required: 3") != 1 {
		t.Errorf("want the unmet objective reported exactly once:\n%s", e.out)
	}
	k.configure(func(c *cluster.Config) { c.Vault.Recipients = nil })
	if e := k.must(exit.OK, "vault", "init", "--new-identity", k.path("new.txt")); !strings.Contains(e.out, "  recipients: [age1") {
		t.Errorf("the output does not suggest a recipient:\n%s", e.out)
	}
}

// TestIntegrationVaultDamage damages one object after another. Each damage must be reported, and the backup
// must stay readable as long as every byte has one intact copy.
func TestIntegrationVaultDamage(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	old := k.backUp(exit.OK)
	k.must(exit.OK, "vault", "prove")
	id := k.backUp(exit.OK)
	k.must(exit.OK, "vault", "prove")
	part := func(disk string) string { return k.path(disk, "backups", id, "etcd.snapshot.zst.age") }
	flip(t, part("disk1"), 1000)
	k.must(exit.OK, "vault", "ls") // its size and name are unchanged
	k.must(exit.Findings, "vault", "check")
	k.must(exit.OK, "vault", "get", "--snapshot", k.path("one.db"))
	k.must(exit.OK, "vault", "prove", "--only-target", "disk2")
	k.must(exit.Verdict, "vault", "prove", "--only-target", "disk1")
	k.must(exit.Findings, "vault", "status").wantStderr(t, "")

	// With all copies of the newest backup damaged, an older proven one is used.
	flip(t, part("disk2"), 1000)
	k.must(exit.Error, "vault", "get", id, "--snapshot", k.path("two.db")).wantStderr(t, "checksum mismatch")
	if _, err := os.Stat(k.path("two.db")); err == nil {
		t.Error("a snapshot with a wrong byte was written")
	}
	k.must(exit.Error, "snapshot", "restore", "vault:"+id, "--data-dir", k.path("restored")).wantStderr(t, "checksum mismatch")
	if left, err := filepath.Glob(k.path("restored*")); err != nil || len(left) > 0 {
		t.Errorf("a backup with a wrong byte left %v, %v", left, err)
	}
	k.must(exit.Verdict, "vault", "prove", id)
	e := k.must(exit.OK, "vault", "get", "--snapshot", k.path("two.db"))
	if !strings.Contains(e.out, old) {
		t.Errorf("did not fetch the older proven backup:\n%s", e.out)
	}
	// A manifest that was edited by hand is rejected.
	manifest := k.path("disk1", "backups", old, "manifest.json")
	b, err := os.ReadFile(manifest)
	check(t, err)
	check(t, os.WriteFile(manifest, bytes.Replace(b, []byte(`"revision": `), []byte(`"revision": 9`), 1), 0o600))
	k.must(exit.Findings, "vault", "ls").wantStderr(t, "the manifest was modified")
	k.must(exit.OK, "vault", "get", old, "--snapshot", k.path("three.db"))
}

func flip(t *testing.T, path string, at int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	check(t, err)
	defer f.Close()
	var b [1]byte
	_, err = f.ReadAt(b[:], at)
	check(t, err)
	b[0] ^= 1
	_, err = f.WriteAt(b[:], at)
	check(t, err)
}

// TestIntegrationVaultReadableWithStandardTools extracts the etcd snapshot with age and zstd, by
// following the vault's own README.
func TestIntegrationVaultReadableWithStandardTools(t *testing.T) {
	integration.Installed(t, "age")
	integration.Installed(t, "zstd")
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	id := k.backUp(exit.OK)
	revision, hash := k.hash()
	readme, err := os.ReadFile(k.path("disk1", "README.txt"))
	check(t, err)
	// Take the two command lines from the README verbatim.
	var lines []string
	for line := range strings.Lines(string(readme)) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "age -d -i KEY.txt") {
			lines = append(lines, line)
		}
	}
	if len(lines) != 2 {
		t.Fatalf("the README has %d age commands, want 2:\n%s", len(lines), readme)
	}
	work := t.TempDir()
	key, err := os.ReadFile(k.path("key.txt"))
	check(t, err)
	check(t, os.WriteFile(filepath.Join(work, "KEY.txt"), key, 0o600))
	check(t, os.CopyFS(work, os.DirFS(k.path("disk1", "backups", id))))
	for _, line := range lines {
		cmd := exec.Command("sh", "-euc", line)
		cmd.Dir = work
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	decode := func(key, value []byte) (bool, error) {
		o, err := kube.Decode(string(key), value)
		return o.Encoding == kube.Encrypted, err
	}
	r, err := datadir.Check(t.Context(), filepath.Join(work, "snapshot.db"), datadir.CheckOptions{Level: datadir.L3, Decode: decode})
	check(t, err)
	h, err := datadir.HashKVOf(t.Context(), filepath.Join(work, "snapshot.db"), revision)
	check(t, err)
	if !r.Passed || h.Hash != hash {
		t.Errorf("the extracted snapshot differs from the cluster: %+v, hash %d, want %d", r, h.Hash, hash)
	}
	if out, err := exec.Command("tar", "-tf", filepath.Join(work, "bundle.tar")).CombinedOutput(); err != nil || !strings.Contains(string(out), "salvor.yaml") {
		t.Errorf("bundle.tar: %v\n%s", err, out)
	}
}

// TestIntegrationVaultTargets loses a target and then a copy, and checks that vault complete restores both.
func TestIntegrationVaultTargets(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	check(t, os.Rename(k.path("disk2"), k.path("away")))
	k.must(exit.Findings, "backup", "--prove=false", "-o", "json")
	k.must(exit.Findings, "vault", "ls").wantStderr(t, "Target disk2 does not respond")
	e := k.must(exit.Findings, "vault", "status")
	if !strings.Contains(e.out, "No backup has been test-restored") || !strings.Contains(e.out, "disk2") {
		t.Errorf("status does not say what is missing:\n%s", e.out)
	}
	check(t, os.Rename(k.path("disk1"), k.path("away1")))
	if e := k.must(exit.Unseen, "vault", "ls"); strings.Contains(e.out, "no backup") {
		t.Errorf("an unreachable vault is reported as empty:\n%s", e.out)
	}
	check(t, os.Rename(k.path("away1"), k.path("disk1")))
	check(t, os.Rename(k.path("away"), k.path("disk2")))
	k.must(exit.OK, "vault", "complete")
	id := k.backUp(exit.OK)
	for range 2 { // both targets have every backup now
		if e := k.must(exit.OK, "vault", "complete"); !strings.Contains(e.out, "nothing to copy") {
			t.Errorf("copied again:\n%s", e.out)
		}
	}
	check(t, os.RemoveAll(k.path("disk2", "backups", id))) // the target loses a copy that it had stored
	k.must(exit.Findings, "vault", "ls").wantStderr(t, "a copy that was verified on this target has disappeared")
	k.must(exit.Findings, "vault", "status")
	k.must(exit.OK, "vault", "complete")
	k.must(exit.OK, "vault", "ls")
	k.must(exit.OK, "vault", "hold", id, "--why", "the night of the fire")
	if e := k.must(exit.OK, "vault", "prune", "--dry-run"); !strings.Contains(e.out, "the night of the fire") {
		t.Errorf("the hold is not named:\n%s", e.out)
	}
	k.must(exit.OK, "vault", "release", id)
	k.must(exit.OK, "vault", "prune")
	if e := k.must(exit.Findings, "vault", "status", "-o", "prometheus"); !strings.Contains(e.out, "\nsalvor_vault_ok 0\n") ||
		!strings.Contains(e.out, fmt.Sprintf("salvor_vault_backup_copies{cluster=%q,which=\"newest\"} 2", "demo")) {
		t.Errorf("metrics:\n%s", e.out)
	}
}
