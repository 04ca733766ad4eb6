package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// deleteNamespace writes what an API server would: the deletion timestamp, a conflicting update that
// fails, and the deletions of the objects and the namespace. It returns a revision and a time
// from just before.
func (s *shippingFixture) deleteNamespace() (before int64, at time.Time) {
	const key, namespace = "/registry/namespaces/till", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"till"%s}}`
	made := s.put(key, fmt.Sprintf(namespace, ""))
	for i := range 3 {
		s.put(fmt.Sprint("/registry/configmaps/till/c", i), fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"till","name":"c%d",`+
			`"managedFields":[{"manager":"helm","time":"2026-01-01T00:00:00Z"}]}}`, i))
	}
	s.waitCurrent()
	at = time.Now()
	for _, more := range []string{`,"deletionTimestamp":"2026-01-01T00:00:00Z"`, ""} {
		r, err := s.client.Txn(s.t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", made)).Then(clientv3.OpPut(key, fmt.Sprintf(namespace, more))).Commit()
		check(s.t, err)
		if r.Succeeded {
			before = r.Header.Revision - 1
		}
	}
	for _, gone := range []string{"/registry/configmaps/till/c0", "/registry/configmaps/till/c1", "/registry/configmaps/till/c2", key} {
		_, err := s.client.Delete(s.t.Context(), gone)
		check(s.t, err)
	}
	return before, at
}

// waitIdle waits until the agent has finished its first backups. It may still write to etcd, for example
// to resolve an alert.
func (s *shippingFixture) waitIdle() {
	s.waitCurrent()
	s.eventually(func() error {
		r, err := s.client.Get(s.t.Context(), "/salvor/agent")
		if err == nil && r.Count > 0 {
			err = os.ErrExist
		}
		return err
	})
}

// TestPointInTimeRecovery finds the point before a mistake, selects it in every supported
// way, and restores a healthy cluster to it. It then rolls that back and recovers from a total loss.
func TestPointInTimeRecovery(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.must(exit.NoCandidate, "recover", "--at", "1m").wantStderr(t, "it has no backups")
	s.run(0)
	s.waitIdle()
	before, at := s.deleteNamespace()
	end := s.put("later", "work")
	s.waitCurrent()

	var d command.TimelineDocument
	s.document(exit.OK, &d, "timeline")
	if len(d.Events) != 1 || d.Events[0].Kind != timeline.NamespaceDeleted || d.Events[0].Count != 3 || d.Events[0].RevisionBefore != before ||
		!slices.Contains(d.Writers, timeline.Writer{Manager: "helm", Resource: "configmaps", Writes: 3}) {
		t.Errorf("the timeline is %+v, want one deletion after revision %d", d, before)
	}
	s.must(exit.OK, "timeline").wantStdout(t, fmt.Sprint(before, " delete/namespaces/till"))
	s.wantSameData(s.restoredRevision("newest@"+at.Format(time.RFC3339Nano)), before)
	s.wantRestoredRevision(fmt.Sprint("newest@", before-1), before-1)
	s.wantRestoredRevision("newest@delete/configmaps/till/c1", s.revisionOfChange("/registry/configmaps/till/c1", before, end)-1)
	s.wantSameData(s.restoredRevision("newest@end"), end)
	s.must(exit.OK, "snapshot", "ls", "vault:newest@delete/ns/till", "/registry/configmaps/till/").wantStdout(t, "c0", "c2")

	s.must(exit.Usage, "recover", "--at", "noon").wantStderr(t, "15:04")
	s.must(exit.Usage, "recover", "--at", "1m", "--revision", "5").wantStderr(t, "mutually exclusive")
	s.must(exit.Usage, "recover", "--before", "delete/pods/web").wantStderr(t, "delete/pods/NAMESPACE/NAME")
	s.must(exit.NoCandidate, "recover", "--at", "2h").wantStderr(t, "its log covers")
	var nearest int64
	refusal := strings.Join(strings.Fields(s.must(exit.NoCandidate, "recover", "--revision", "99999999").err), " ")
	_, rest, _ := strings.Cut(refusal, "the nearest revision before 99999999 is ")
	if _, err := fmt.Sscanf(rest, "%d", &nearest); err != nil {
		t.Fatalf("the refusal names no revision: %s", refusal)
	}
	s.wantSameData(nearest, end)
	s.must(exit.NoCandidate, "recover", "--before", "delete/namespaces/tilt").wantStderr(t, "no deletion")
	s.must(exit.Stopped, "recover", "--before", "delete/namespaces/till", "--accept-loss", "1000").wantStdout(t, "The whole cluster will be rewound",
		"from vault:newest@delete/namespaces/till")
	rewind := s.newestCase().Dir
	s.must(exit.OK, "apply", rewind, "--accept-loss", "unknown")
	s.connect()
	s.wantValue("later", "")
	if got := s.load().Plan.Source.Revision.Value; got != before {
		t.Errorf("restored to revision %d, want %d", got, before)
	}
	if n := s.waitCurrent()[0].Timeline.Number(); n != 2 {
		t.Errorf("got timeline %d after a restore, want 2", n)
	}
	s.wantRestoredRevision(fmt.Sprint("newest@", end), end) // the old timeline is kept
	abandoned := s.put("in", "the second timeline")
	s.waitCurrent()

	s.must(exit.OK, "rollback", rewind, "--accept-loss", "unknown")
	check(t, s.cluster.KillAll())
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	s.put("after", "the rollback")
	s.waitCurrent()
	s.wantRestoredRevision(fmt.Sprint("newest@", abandoned), abandoned)
	s.lose(allMembers...)
	s.recoverFromLog() // not from the second timeline, whose revisions are the highest
	s.wantValue("later", "work")
	s.wantValue("after", "the rollback")
}

// TestIntegrationShippedLogAndSurvivors checks that the newer of a surviving disk and the shipped
// log is used, and that a WAL without a db is replayed on a backup.
func TestIntegrationShippedLogAndSurvivors(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitCurrent()
	check(t, s.cluster.Kill("m3"))
	s.put("only", "in the vault")
	s.waitCurrent()
	s.lose("m1", "m2")
	_, e := s.recoverFromLog()
	e.wantStdout(t, "is newer than every surviving disk")
	s.wantValue("only", "in the vault")
	s.must(exit.OK, "cleanup", s.newestCase().Name(), "--accept-loss", "unknown")

	s.waitCurrent()
	s.kill(0)
	s.connect("m3")
	s.put("only", "on the disk")
	s.put("and", "committed there")
	s.lose("m1", "m2")
	s.must(exit.OK, "plan")
	if c := s.load().Plan.Source; c.ID != "survivor:m3" || c.Base != nil {
		t.Errorf("got source %+v, want survivor:m3 without a base", c)
	}
	check(t, os.Remove(filepath.Join(s.cluster.DataDir("m3"), "member", "snap", "db")))
	s.recoverFromLog()
	s.wantValue("only", "on the disk")
}

// TestIntegrationGapIsReportedAndFilled ships from a follower that caught up through a snapshot while
// no agent ran. Another agent then fills the gap.
func TestIntegrationGapIsReportedAndFilled(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.restartWith(demo.Tuning{SnapshotCount: 500})
	s.run(0)
	s.waitIdle()
	s.kill(0)
	check(t, s.cluster.Kill("m3"))
	s.connect("m1")
	inGap := s.put("in", "the gap")
	var wg sync.WaitGroup
	for range 100 {
		wg.Go(func() {
			for range 62 {
				s.put("filler", "x")
			}
		})
	}
	wg.Wait()
	check(t, s.cluster.KillAll())
	s.eventually(func() error { return s.cluster.Start(t.Context()) }) // m3 may need longer than Start waits
	s.connect()
	s.run(2)
	s.waitForEvent("log-gap disk1")
	s.eventually(func() error { // the reason is in a segment, which a merge can replace while it is read
		if g := s.waitCurrent()[0].Gap; g == nil || g.To-g.From < 1000 || !strings.Contains(g.Why, "member m3") {
			return fmt.Errorf("the gap is %+v", g)
		}
		return nil
	})
	s.must(exit.NoCandidate, "plan", "--revision", fmt.Sprint(inGap)).wantStderr(t, "the nearest revision")
	s.run(1)
	s.eventually(func() error {
		if g := s.waitCurrent()[0].Gap; g != nil {
			return fmt.Errorf("%+v is still open", g)
		}
		return nil
	})
	s.wantRestoredRevision(fmt.Sprint("newest@", inGap), inGap)
}

// TestIntegrationUnmountedTargetAndClockChange checks that an unmounted target blocks nothing, is not
// written to, is reported, and catches up. Setting the clock back meanwhile must lose nothing.
func TestIntegrationUnmountedTargetAndClockChange(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	check(t, os.Rename(s.path("disk2"), s.path("unmounted")))
	check(t, os.MkdirAll(s.path("disk2"), 0o700))
	s.put("while", "it is away")
	s.waitCurrent("disk1")
	twice := time.Now()
	s.put("before", "the clock is set")
	s.waitCurrent("disk1")
	check(t, os.WriteFile(s.faults.ClockBack, nil, 0o600))
	back := s.put("an hour", "ago")
	s.waitCurrent("disk1")
	s.wantSameData(s.restoredRevision("newest@end"), back)
	s.waitForEvent("log-behind disk2")
	check(t, s.agents[0].hasMetric(`salvor_log_state{state="behind",target="disk2"} 1`))
	s.must(exit.Findings, "vault", "status").wantStdout(t, "target disk1 is up to date", "target disk2 has stopped")
	if written, _ := filepath.Glob(s.path("disk2", "log", "*", "*", "*", "*")); len(written) > 1 { // one may have been in flight
		t.Errorf("written into an empty mount point: %v", written)
	}
	check(t, os.RemoveAll(s.path("disk2")))
	check(t, os.Rename(s.path("unmounted"), s.path("disk2")))
	s.waitForEvent("log-current disk2")
	s.wantRestoredRevision(fmt.Sprint("newest@", back), back, "--target", s.path("disk2"))
	check(t, os.Remove(s.faults.ClockBack))
	s.put("the clock", "is right again")
	s.waitCurrent()
	s.must(exit.Error, "plan", "--at", twice.Format(time.RFC3339Nano)).wantStderr(t, "occurs 2 times")

	s.kill(0)
	s.put("with", "no agent")
	var d command.VaultStatusDocument
	if s.document(exit.Findings, &d, "vault", "status"); d.Log[0].State != raftlog.Behind || d.Log[0].BehindSeconds < 10 {
		t.Errorf("without an agent: %+v", d.Log)
	}
}

// TestIntegrationRevertedDisksStartNewTimeline reverts all disks. While the members are stopped, the
// shipped log reveals that. Once started, they begin a new timeline under the old cluster ID. Once
// the loss is accepted, the old timeline is pruned when its retention ends.
func TestIntegrationRevertedDisksStartNewTimeline(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	check(t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(t, os.CopyFS(s.path("volume", m), os.DirFS(s.cluster.DataDir(m))))
	}
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	for range 50 {
		s.put("history", "first")
	}
	old := s.waitCurrent()[0].Timeline
	s.kill(0)
	s.lose(allMembers...)
	for _, m := range allMembers {
		check(t, os.Rename(s.path("volume", m), s.cluster.DataDir(m)))
	}
	s.must(exit.Findings, "diagnose").wantStdout(t, "two histories", "--source vault:newest@end")
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	for range 80 {
		s.put("history", "second")
	}
	s.run(0)
	if now := s.waitCurrent()[0].Timeline; now.Number() != 2 {
		t.Fatalf("the new history continues timeline %s, want timeline 2", now)
	}
	s.waitIdle()
	s.must(exit.OK, "backup", "--new-cluster")
	end := s.put("history", "second, to its end")
	s.waitCurrent()
	s.kill(0)
	s.must(exit.OK, "vault", "prune")
	kept := exists(s.path("disk1", "log", "demo", string(old)))
	s.configure(func(c *cluster.Config) { c.Vault.Log.Keep = cluster.Span(time.Millisecond) })
	s.must(exit.OK, "vault", "prune")
	if !kept || exists(s.path("disk1", "log", "demo", string(old))) {
		t.Errorf("want the old timeline kept during its retention (got %v) and removed afterwards", kept)
	}
	s.wantSameData(s.restoredRevision("newest@end"), end)
}
