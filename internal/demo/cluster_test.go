package demo

import (
	"encoding/json"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/test/wait"
)

// startEmptyCluster starts a cluster without objects.
func startEmptyCluster(t *testing.T) *Cluster {
	t.Helper()
	c, err := NewCluster(filepath.Join(t.TempDir(), "demo"), selfCommand(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(c.KillAll(), c.Close()); err != nil {
			t.Error(err)
		}
	})
	if err := c.Start(testContext(t)); err != nil {
		t.Fatal(err)
	}
	return c
}

// Writes that are lost without the writer's knowledge must each be counted once, and a watch must be
// notified of a compaction.
func TestIntegrationLedgerDetectsLostWrites(t *testing.T) {
	c := startEmptyCluster(t)
	w, err := c.StartWriter(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.WaitAcked(testContext(t), 150); err != nil {
		t.Fatal(err)
	}
	if err := w.Pause(); err != nil {
		t.Fatal(err)
	}
	client, err := c.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	before, err := Compare(testContext(t), client, c.LedgerPath())
	if err != nil || before.Lost != 0 || before.Mismatched != 0 || before.Acknowledged != w.Stats().Acked {
		t.Fatalf("got %+v, %v; want no loss", before, err)
	}
	checkWitness(t, c, w.Stats().MaxRevision)
	want := plantLosses(t, c, client)
	got, err := Compare(testContext(t), client, c.LedgerPath())
	if err != nil || got.Lost != want || got.Mismatched != 1 || len(got.Losses) != 3 {
		t.Errorf("planted %d lost writes: %+v, %v", want, got, err)
	}
	w.Resume() // the writer finds the losses itself and overwrites them
	wait.For(t, "the writer to notice the lost writes", func() bool { return w.Stats().Lost >= want })
	if err := w.Stop(); err != nil {
		t.Fatal(err)
	}
	after, err := Compare(testContext(t), client, c.LedgerPath())
	if err != nil || after.Lost != want {
		t.Errorf("after the writer resumed: want %d lost writes, got %+v, %v", want, after, err)
	}
	checkCompacted(t, c, client)
}

// plantLosses deletes one key, reverts another to its first value and corrupts a third. It returns
// the number of acknowledged writes lost.
func plantLosses(t *testing.T, c *Cluster, client *clientv3.Client) int {
	t.Helper()
	record, err := ReadLedger(c.LedgerPath())
	if err != nil {
		t.Fatal(err)
	}
	var rich []string // keys with some history
	for key, h := range record.keys {
		if h.ackedAfter(-1) >= 3 {
			rich = append(rich, key)
		}
	}
	if len(rich) < 3 {
		t.Fatalf("only %d keys were updated", len(rich))
	}
	ctx := testContext(t)
	if _, err := client.Delete(ctx, rich[0]); err != nil {
		t.Fatal(err)
	}
	first, err := client.Get(ctx, rich[1])
	if err != nil {
		t.Fatal(err)
	}
	old, err := client.Get(ctx, rich[1], clientv3.WithRev(first.Kvs[0].CreateRevision))
	if err != nil {
		t.Fatal(err)
	}
	for key, value := range map[string]string{rich[1]: string(old.Kvs[0].Value), rich[2]: "spoiled"} {
		if _, err := client.Put(ctx, key, value); err != nil {
			t.Fatal(err)
		}
	}
	return record.keys[rich[0]].ackedAfter(-1) + record.keys[rich[1]].ackedAfter(0) + record.keys[rich[2]].ackedAfter(-1)
}

func checkWitness(t *testing.T, c *Cluster, want int64) {
	t.Helper()
	b, err := os.ReadFile(c.WitnessPath())
	if err != nil {
		t.Fatal(err)
	}
	var witness struct {
		Revision int64     `json:"revision"`
		At       time.Time `json:"at"`
	}
	if err := json.Unmarshal(b, &witness); err != nil || witness.Revision != want || witness.At.IsZero() {
		t.Errorf("witness %s (%v), want revision %d", b, err, want)
	}
}

func checkCompacted(t *testing.T, c *Cluster, client *clientv3.Client) {
	t.Helper()
	watch, err := c.StartWatcher(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	if a := watch.Stats(); a.Outcome != WatchSilent {
		t.Errorf("before anything happened: %+v", a)
	}
	watch.Stop()
	var revision int64
	for range 3 {
		resp, err := client.Put(testContext(t), "/registry/x", "y")
		if err != nil {
			t.Fatal(err)
		}
		revision = resp.Header.Revision
	}
	if _, err := client.Compact(testContext(t), revision); err != nil {
		t.Fatal(err)
	}
	if err := c.Ready(testContext(t)); err != nil { // a member that has not applied the compaction still serves the watch
		t.Fatal(err)
	}
	watch.done = make(chan struct{})
	ctx := wait.Context(t)
	watch.run(ctx) // resume the same watch after the compaction
	if a := watch.Stats(); a.Outcome != WatchCompacted || a.CompactRevision != revision {
		t.Errorf("after the compaction at %d: %+v", revision, a)
	}
}

func TestIntegrationMembersAreFoundAndExitWithDemo(t *testing.T) {
	c := startEmptyCluster(t)
	m, _ := c.Config().Member("m2")
	if err := c.Kill("m2"); err != nil {
		t.Fatal(err)
	}
	line := m.Run.Process.Command
	cmd := exec.Command(line[0], append(line[1:], "--initial-cluster-state", "existing")...)
	if err := cmd.Start(); err != nil { // started by something other than the Cluster
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	if err := c.Ready(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if pids, err := c.PIDs("m2"); err != nil || len(pids) != 1 || pids[0] != cmd.Process.Pid {
		t.Errorf("m2 runs as %v (%v), want %d", pids, err, cmd.Process.Pid)
	}
	if err := c.Kill("m2"); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil {
		t.Error("the killed member exited with status 0, want an error")
	}
	if err := c.Close(); err != nil { // the demo dies
		t.Fatal(err)
	}
	for last := range wait.Attempts() {
		one, _ := c.PIDs("m1")
		three, _ := c.PIDs("m3")
		if len(one)+len(three) == 0 {
			break
		}
		if last {
			t.Fatalf("orphans: %v %v", one, three)
		}
	}
}

// A member's ports must be free when Kill returns, although a dying process loses its command line
// before it closes its ports.
func TestIntegrationKillFreesThePorts(t *testing.T) {
	c := startEmptyCluster(t)
	m, _ := c.member("m3")
	for range 8 {
		if err := c.Kill("m3"); err != nil {
			t.Fatal(err)
		}
		for _, port := range []int{m.peer, m.client} {
			l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
			if err != nil {
				t.Fatalf("listen on a killed member's port: %v", err)
			}
			_ = l.Close()
		}
		if err := c.Start(testContext(t)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRunMemberRejectsInvalidArguments(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "none.json")
	for want, args := range map[string][]string{
		"--config-file is required": {"--guard", "x"},
		"unexpected argument":       {"--config-file", missing, "extra"},
		"not defined":               {"--config-file", missing, "--quota", "1"},
		"no such file":              {"--config-file", missing},
	} {
		if err := RunMember(testContext(t), args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", args, err, want)
		}
	}
}

func TestNewClusterRejectsDirectoryInUse(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "demo")
	c, err := NewCluster(dir, []string{"x"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if again, err := NewCluster(dir, []string{"x"}); err == nil {
		t.Error("created a second cluster in the same directory, want an error")
		_ = again.Close()
	}
	if again, err := holdGuard(c.path("guard")); err == nil {
		t.Error("locked the guard twice, want an error")
		_ = again.release()
	}
	for _, m := range c.Config().Members {
		if m.DataDir != c.DataDir(m.Name) || len(m.Run.Process.Command) != 5 {
			t.Errorf("member %+v", m)
		}
	}
}
