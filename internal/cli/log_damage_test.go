package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// shipped writes a key and waits until it is on every target. It returns the key's revision and the
// index of the first new entry, which is the write unless an agent wrote just before it.
func (s *shippingFixture) shipped(key string) (revision int64, index uint64) {
	index = s.committedIndex() + 1
	revision = s.put(key, "x")
	s.caughtUp()
	return revision, index
}

var blockRange = regexp.MustCompile(`"first": \d+,\s+"last": \d+,`)

// damage flips a bit in every block on a target that holds an entry. It returns the block's last entry.
func (s *shippingFixture) damage(target string, index uint64) (end uint64) {
	s.t.Helper()
	s.eventually(func() error {
		files, _ := filepath.Glob(s.path(target, "log", "*", "*", "*", "[0-9]*"))
		failed := fmt.Errorf("no block on %s holds entry %d", target, index)
		for _, file := range files {
			b, _ := os.ReadFile(file) // a merge may have removed it
			for _, at := range blockRange.FindAllIndex(b, -1) {
				var h raftlog.Header
				check(s.t, json.Unmarshal(fmt.Appendf(nil, "{%s}", b[at[0]:at[1]-1]), &h))
				if h.First <= index && index <= h.Last {
					b[at[0]+1] ^= 1
					end, failed = h.Last, errors.Join(os.Chmod(file, 0o600), os.WriteFile(file, b, 0o600))
				}
			}
		}
		return failed
	})
	return end
}

// TestIntegrationDamagedLog damages the middle of the log on one target and then on both.
func TestIntegrationDamagedLog(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	before, _ := s.shipped("before")
	s.shipped(agentPrefix + "in-between")
	_, damaged := s.shipped("damaged")
	end, _ := s.shipped("after")
	s.kill(0)
	s.must(exit.OK, "vault", "check", "--all").wantStdout(t, "target disk1 is readable", "target disk2 is readable")

	check(t, os.Rename(s.path("disk1", "log"), s.path("log-away")))
	s.must(exit.Findings, "vault", "check").wantStdout(t, "disk1 CANNOT BE REPLAYED: the target has no shipped log", "target disk2 is readable")
	s.must(exit.Verdict, "vault", "prove", "--only-target", "disk1").wantStdout(t, "the target has no shipped log")
	check(t, os.Symlink("log", s.path("disk1", "log"))) // a loop, which not even root can list
	s.must(exit.Findings, "vault", "check").wantStdout(t, "disk1 CANNOT BE REPLAYED", "symbolic links")
	check(t, os.Remove(s.path("disk1", "log")))
	check(t, os.Rename(s.path("log-away"), s.path("disk1", "log")))

	gapEnd := s.damage("disk1", damaged)
	s.must(exit.Findings, "vault", "check").wantStdout(t, "target disk1 CANNOT BE REPLAYED", "target disk2 is readable")
	s.wantSameData(s.restoredRevision("newest@end"), end)

	s.damage("disk2", damaged)
	s.must(exit.Verdict, "vault", "prove").wantStdout(t, "target disk2 CANNOT BE REPLAYED", "salvor backup")
	var d command.VaultStatusDocument
	if s.document(exit.Findings, &d, "vault", "status"); d.Log[0].Gap == nil || d.Log[0].Gap.To != gapEnd {
		t.Errorf("the status is %+v, want a gap up to entry %d", d.Log[0], gapEnd)
	}
	s.wantSameData(s.restoredRevision("newest@end"), before)
	s.must(exit.OK, "timeline")

	s.lose(allMembers...)
	_, e := s.recoverFromLog()
	e.wantStderr(t, "part of the log is damaged")
	s.wantValue("before", "x")
	s.wantValue("damaged", "")
	s.wantValue("after", "")
}

// TestIntegrationAgentKeepsTheLogUsable damages the log, deletes the backups and changes the
// key, all under a running agent.
func TestIntegrationAgentKeepsTheLogUsable(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	revision, damaged := s.shipped("damaged")
	s.shipped("after")
	s.eventually(func() error { // a merge would find the damage too
		small, _ := filepath.Glob(s.path("disk1", "log", "*", "*", "0", "[0-9]*"))
		for _, file := range small {
			var first, last uint64
			if _, err := fmt.Sscanf(filepath.Base(file), "%d-%d", &first, &last); err != nil || first <= damaged && damaged <= last {
				return fmt.Errorf("%s is not merged yet", file)
			}
		}
		return nil
	})
	s.damage("disk1", damaged)
	s.waitForEvent("log-gap disk1")
	s.waitIdle()
	s.must(exit.OK, "vault", "check", "--all")
	s.wantRestoredRevision(fmt.Sprint("newest@", revision), revision, "--target", s.path("disk1"))

	s.loseBackups()

	id, err := age.GenerateX25519Identity()
	check(t, err)
	check(t, os.WriteFile(s.path("key.txt"), []byte(id.String()+"\n"), 0o600))
	s.recipient = id.Recipient().String()
	cfg, err := config.Load(s.path("0.yaml"))
	check(t, err)
	cfg.Vault.Recipients = []string{s.recipient}
	s.eventually(func() error {
		if state := s.logState(cfg.Vault.Recipients); state != raftlog.Unreadable {
			return fmt.Errorf("a log for the old key is %s", state)
		}
		return nil
	})
	s.must(exit.Findings, "vault", "key", "check").wantStdout(t, "encrypted for another key")
	_, err = config.Save(s.path("0.yaml"), cfg, config.SaveOptions{Force: true})
	check(t, err)
	s.configure(func(*cluster.Config) {})
	s.waitIdle()
	written, _ := s.shipped("for the new key")
	s.wantSameData(s.restoredRevision("newest@end"), written)
}

// loseBackups deletes the backups. Until the next one, even an agent that does not ship must report that
// the log cannot be replayed.
func (s *shippingFixture) loseBackups() {
	allReport := func(state raftlog.State) {
		metric := fmt.Sprintf(`salvor_log_state{state=%q,target="disk1"} 1`, state)
		s.eventually(func() error { return errors.Join(s.agents[0].hasMetric(metric), s.agents[1].hasMetric(metric)) })
	}
	const backupLease = "/salvor/agent"
	s.put(backupLease, "delays the next backup")
	s.run(1)
	for _, target := range []string{"disk1", "disk2"} {
		check(s.t, os.Rename(s.path(target, "backups"), s.path(target+"-backups")))
	}
	allReport(raftlog.Gapped)
	_, err := s.client.Delete(s.t.Context(), backupLease)
	check(s.t, err)
	allReport(raftlog.UpToDate)
	s.kill(1)
	s.waitIdle()
}

// logState returns the state of the first target as seen without a private key.
func (s *shippingFixture) logState(recipients []string) raftlog.State {
	cfg, err := config.Load(s.path("salvor.yaml"))
	check(s.t, err)
	cfg.Vault.Recipients, cfg.Vault.Identity = recipients, ""
	v, err := backup.Open(cfg.Vault, backup.Options{})
	check(s.t, err)
	defer v.Close()
	all, err := v.LogStatus(s.t.Context(), cfg.Cluster, etcd.Live(s.t.Context(), cfg.Members[0], cfg.Client))
	check(s.t, err)
	return all[0].State
}
