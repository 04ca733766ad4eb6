package cli

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/workflow/notify"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationTwoAgents runs two agents whose first backup is due immediately. Only one must take it, and
// both must be healthy.
func TestIntegrationTwoAgents(t *testing.T) {
	k := newVaultFixture(t)
	told := k.webhook()
	k.must(exit.OK, "vault", "init")
	var agents []*agentProcess
	for i := range 2 {
		agents = append(agents, k.agent(i, faults{}, func(b *cluster.Backup) { b.Schedule = "0 * * * *" }))
	}
	for _, a := range agents {
		k.eventually(a.healthy)
	}
	for _, a := range agents {
		a.stop()
	}
	check(t, os.Rename(k.path("0.yaml"), k.path("salvor.yaml")))
	var list struct{ Backups []command.BackupLine }
	k.document(exit.OK, &list, "vault", "ls")
	hours := map[string]bool{}
	for _, b := range list.Backups {
		hours[b.Created.Format("15")] = true
		if b.Proof != "passed" {
			t.Errorf("%s is not proven", b.ID)
		}
	}
	if len(list.Backups) == 0 || len(list.Backups) != len(hours) {
		t.Errorf("got %d backups in %d distinct hours, want one per hour", len(list.Backups), len(hours))
	}

	// An unavailable vault is notified once, and so is its recovery.
	for _, d := range []string{"disk1", "disk2"} {
		check(t, os.Rename(k.path(d), k.path(d+"-away")))
	}
	k.must(exit.Error, "agent", "--once").wantStderr(t, "no target is writable")
	k.must(exit.Error, "agent", "--once")
	for _, d := range []string{"disk1", "disk2"} {
		check(t, os.Rename(k.path(d+"-away"), k.path(d)))
	}
	k.must(exit.OK, "agent", "--once")
	// With one target unavailable, backups still succeed. The failure and the recovery are each
	// notified once.
	check(t, os.Rename(k.path("disk2"), k.path("disk2-away")))
	k.must(exit.OK, "agent", "--once").wantStderr(t, "has not been copied to target disk2")
	other := func() {
		k.execWithoutConfig([]string{"agent", "--once", "--config", k.path("1.yaml")}).must(t, exit.OK)
	}
	other() // it must know that the first agent has sent the notification
	check(t, os.Rename(k.path("disk2-away"), k.path("disk2")))
	other()
	k.must(exit.OK, "agent", "--once")
	if want := []string{"demo failure", "demo recovery", "demo target-failure disk2", "demo target-recovery disk2"}; !slices.Equal(told(), want) {
		t.Errorf("got notifications %q, want %q", told(), want)
	}
}

// webhook starts a webhook server, and returns a function that lists the events it has received.
func (k *vaultFixture) webhook() func() []string {
	k.t.Helper()
	var mu sync.Mutex
	var told []string
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var e notify.Event
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			k.t.Error(err)
		}
		told = append(told, strings.TrimSpace(e.Cluster+" "+e.Event+" "+e.Target))
	}))
	k.t.Cleanup(hook.Close)
	check(k.t, os.WriteFile(k.path("hook"), []byte(hook.URL), 0o600))
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(told)
	}
}

// agentProcess is an agent that runs as a separate process.
type agentProcess struct {
	*vaultFixture
	cmd     *exec.Cmd
	address string
	log     string
}

// agent starts an agent with its own configuration file and state directory.
func (k *vaultFixture) agent(i int, o faults, change func(*cluster.Backup)) *agentProcess {
	k.t.Helper()
	r := &agentProcess{vaultFixture: k, address: fmt.Sprint("http://127.0.0.1:", ports.Free(k.t)), log: k.path(fmt.Sprint(i, ".log"))}
	k.configure(func(c *cluster.Config) {
		c.Backup.Listen, c.Backup.WebhookFile, c.Backup.StateDir = strings.TrimPrefix(r.address, "http://"), k.path("hook"), k.path(fmt.Sprint("agent", i))
		change(c.Backup)
	})
	file := k.path(fmt.Sprint(i, ".yaml"))
	check(k.t, os.Rename(k.path("salvor.yaml"), file))
	self, err := os.Executable()
	check(k.t, err)
	text, err := json.Marshal(o)
	check(k.t, err)
	r.cmd = exec.Command(self, "agent", "--rank", fmt.Sprint(i), "--config", file)
	r.cmd.Env = append(os.Environ(), faultsEnv+"="+string(text))
	log, err := os.Create(r.log)
	check(k.t, err)
	r.cmd.Stderr = log
	check(k.t, r.cmd.Start())
	check(k.t, log.Close())
	k.t.Cleanup(func() {
		_ = r.cmd.Process.Kill() // it may have exited
		if k.t.Failed() {
			k.t.Logf("agent %d:\n%s", i, r.logText())
		}
	})
	return r
}

func (r *agentProcess) logText() string {
	b, err := os.ReadFile(r.log)
	check(r.t, err)
	return string(b)
}

// healthy returns an error if the agent is unhealthy or has not seen a backup yet.
func (r *agentProcess) healthy() error {
	if _, err := get(r.address + "/healthz"); err != nil {
		return err
	}
	text, err := get(r.address + "/metrics")
	if err == nil && !strings.Contains(text, "salvor_agent_healthy 1") || strings.Contains(text, "salvor_agent_newest_backup_seconds 0") {
		err = fmt.Errorf("not yet: %s", text)
	}
	return err
}

func (r *agentProcess) stop() {
	r.t.Helper()
	check(r.t, r.cmd.Process.Signal(syscall.SIGTERM))
	check(r.t, r.cmd.Wait())
}

// TestIntegrationStalledAgentYields stops the agent that holds the lease in the middle of an upload,
// until the lease expires. Another agent takes the backup. When the first one continues, it must
// not take a second backup, change any file or send an alert.
func TestIntegrationStalledAgentYields(t *testing.T) {
	k := newVaultFixture(t)
	told := k.webhook()
	k.must(exit.OK, "vault", "init")
	yearly := func(b *cluster.Backup) { b.Schedule = "0 0 1 1 *" }
	first := k.agent(0, faults{TurnTTL: 3 * time.Second}, func(b *cluster.Backup) { yearly(b); b.Bandwidth = 40 << 10 })
	var upload string
	k.eventually(func() error {
		found, err := filepath.Glob(k.path("disk1", "backups", "*", "*etcd.snapshot.*"))
		if err != nil || len(found) == 0 {
			return fmt.Errorf("no upload has begun: %w", err)
		}
		upload = filepath.Base(filepath.Dir(found[0]))
		return nil
	})
	check(t, first.cmd.Process.Signal(syscall.SIGSTOP))
	if exists(k.path("disk1", "backups", upload, "manifest.json")) {
		t.Fatal("the upload finished before the agent was stopped, so the test is invalid")
	}
	second := k.agent(1, faults{}, yearly) // default TTL, so that it keeps the lease on a busy host
	k.eventually(second.healthy)
	second.stop()
	before := k.tree("disk1")

	check(t, first.cmd.Process.Signal(syscall.SIGCONT))
	k.eventually(func() error {
		if !strings.Contains(first.logText(), "another agent took the backup in the meantime") {
			return errors.New("the stalled agent has not yielded")
		}
		return first.healthy()
	})
	first.stop()
	check(t, os.Rename(k.path("0.yaml"), k.path("salvor.yaml")))
	var list struct{ Backups []command.BackupLine }
	k.document(exit.OK, &list, "vault", "ls")
	if len(list.Backups) != 1 || list.Backups[0].ID == upload || list.Backups[0].Proof != "passed" {
		t.Errorf("got backups %+v, want one proven backup other than the stalled %s", list.Backups, upload)
	}
	after := k.tree("disk1")
	for name, sum := range before {
		if now, is := after[name]; !strings.Contains(name, upload) && (!is || now != sum) {
			t.Errorf("%s was changed or removed", name)
		}
	}
	if len(told()) != 0 {
		t.Errorf("got notifications %q, want none", told())
	}
}

// tree returns the checksums of all files below a directory.
func (k *vaultFixture) tree(dir string) map[string]string {
	k.t.Helper()
	all := map[string]string{}
	check(k.t, filepath.WalkDir(k.path(dir), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[path] = fmt.Sprintf("%x", sha256.Sum256(b))
		return err
	}))
	return all
}

// TestIntegrationAgentTestsUnprovenBackup leaves a backup without a test restore, as a kill between the two
// would. The agent must test it rather than take another backup.
func TestIntegrationAgentTestsUnprovenBackup(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.configure(func(c *cluster.Config) { c.Backup.Schedule, c.Backup.StateDir = "0 0 1 1 *", k.path("agent") })
	id := k.backUp(exit.OK)
	self, err := os.Executable()
	check(t, err)
	cmd := exec.Command(self, "agent", "--config", k.path("salvor.yaml"))
	cmd.Env = append(os.Environ(), faultsEnv+"={}")
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // it may have exited
	k.eventually(func() error {
		if l := k.listedBackup(id); l.Proof != "passed" {
			return fmt.Errorf("the backup is not proven: %+v", l)
		}
		return nil
	})
	check(t, cmd.Process.Signal(syscall.SIGTERM))
	check(t, cmd.Wait())
	var list struct{ Backups []command.BackupLine }
	k.document(exit.OK, &list, "vault", "ls")
	if len(list.Backups) != 1 {
		t.Errorf("got %+v, want exactly one backup", list)
	}
	if info, err := os.Stat(k.path("agent", "scratch")); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("scratch directory: got %v, %v, want mode 0700", info, err)
	}
}

func get(url string) (string, error) {
	r, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", r.Status, b)
	}
	return string(b), err
}

func (k *vaultFixture) eventually(ok func() error) {
	k.t.Helper()
	for last := range wait.Attempts() {
		if err := ok(); err == nil || last {
			check(k.t, err)
			return
		}
	}
}

// TestIntegrationGuard checks that the command runs only after a proven backup.
func TestIntegrationGuard(t *testing.T) {
	k := newVaultFixture(t)
	mark := k.path("ran")
	dangerous := []string{"--", "sh", "-c", "echo done; touch " + mark + "; exit 7"}
	k.runWithConfigFirst("guard", dangerous...).wantStderr(t, "salvor vault init")
	k.must(exit.OK, "vault", "init")
	if exists(mark) {
		t.Fatal("the command ran without a backup")
	}
	e := k.runWithConfigFirst("guard", dangerous...)
	if e.code != 7 || !exists(mark) || e.out != "done\n" {
		t.Fatalf("code %d: %s%s", e.code, e.out, e.err)
	}
	check(t, os.Remove(mark))
	time.Sleep(time.Second) // two holds of the same second are identical, and are listed once
	k.runWithConfigFirst("guard", append([]string{"--max-age", "1h"}, dangerous...)...).wantStderr(t, "and was test-restored")
	var list struct{ Backups []command.BackupLine }
	k.document(exit.OK, &list, "vault", "ls")
	if len(list.Backups) != 1 || list.Backups[0].Proof != "passed" {
		t.Fatalf("got %+v, want one proven backup", list)
	}
	e.wantStderr(t, "salvor restore vault:"+list.Backups[0].ID+" --config ")
	if holds := list.Backups[0].Holds; len(holds) != 2 || holds[0].Until.Sub(holds[0].When) != 7*24*time.Hour {
		t.Errorf("got the holds %+v, want one of a week for each run", holds)
	}
	k.must(exit.Findings, "restore", "vault:newest", "--downgrade").wantStderr(t, "the configuration has no API server")
	check(t, os.Remove(mark))
	check(t, os.Rename(k.path("key.txt"), k.path("usb.txt")))
	k.runWithConfigFirst("guard", dangerous...).wantStderr(t, "cannot test-restore a backup on this host", "was NOT run")
	k.must(exit.Error, "backup", "--prove").wantStderr(t, "cannot test-restore backups on this host")
	if k.document(exit.OK, &list, "vault", "ls"); exists(mark) || len(list.Backups) != 1 {
		t.Errorf("without the key, the command ran or a new backup was taken: %+v", list)
	}
	k.runWithConfigFirst("guard", append([]string{"--identity", k.path("usb.txt")}, dangerous...)...)
	if !exists(mark) {
		t.Error("the command did not run with --identity")
	}
}

// TestIntegrationGuardedCommandIsNotKilled sends SIGINT and SIGTERM to salvor while the command runs. The
// command must be able to finish, and salvor must exit with its exit code.
func TestIntegrationGuardedCommandIsNotKilled(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	self, err := os.Executable()
	check(t, err)
	cmd := exec.Command(self, "guard", "--config", k.path("salvor.yaml"), "--", "sh", "-c",
		"trap 'touch "+k.path("told")+"' TERM; touch "+k.path("begun")+"; while [ ! -e "+k.path("told")+" ]; do sleep 0.05; done; sleep 0.3; touch "+k.path("whole")+"; exit 7")
	cmd.Env = append(os.Environ(), faultsEnv+"={}")
	cmd.Stderr = os.Stderr
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // it may have exited
	k.eventually(func() error { _, err := os.Stat(k.path("begun")); return err })
	check(t, cmd.Process.Signal(syscall.SIGINT))
	check(t, cmd.Process.Signal(syscall.SIGTERM))
	_ = cmd.Wait() // the exit code is checked below
	if code := cmd.ProcessState.ExitCode(); code != 7 || !exists(k.path("whole")) {
		t.Errorf("got exit code %d and finished = %v, want 7 and true", code, exists(k.path("whole")))
	}
}

// runWithConfigFirst runs a command with --config placed before the other arguments.
func (k *vaultFixture) runWithConfigFirst(command string, rest ...string) processResult {
	k.t.Helper()
	return k.execWithoutConfig(append([]string{command, "--config", k.path("salvor.yaml")}, rest...))
}
