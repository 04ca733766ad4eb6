package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/test/s3server"
	"github.com/salvor-project/salvor/test/sample"
	"github.com/salvor-project/salvor/test/wait"
)

// withBucket replaces the second target with the bucket "plane".
func (k *vaultFixture) withBucket(endpoint string) func(*cluster.Config) {
	k.credentials(s3server.SecretKey)
	return func(c *cluster.Config) {
		c.Vault.Targets[1] = cluster.VaultTarget{Name: "cloud",
			S3: &cluster.VaultS3{Endpoint: "http://" + endpoint, Bucket: "plane", PathStyle: true, Credentials: k.path("credentials")}}
	}
}

// TestIntegrationTotalLoss loses all hosts at a random time, and recovers from one target and the
// key: once from the bucket and once from the directory.
func TestIntegrationTotalLoss(t *testing.T) { runTotalLosses(t, 2) }

// The members keep serving after their WALs are deleted, and the agent with the lease is the first to die.
func TestIntegrationWritesToDeletedWALs(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0, 1, 2)
	s.waitCurrent()
	first := s.shipper()
	for _, m := range s.cluster.Config().Members {
		files, _ := filepath.Glob(m.WAL() + "/*.wal")
		for _, file := range files {
			check(t, os.Remove(file))
		}
	}
	s.kill(first)
	s.put("/late", "acknowledged")
	s.caughtUp()
	s.kill((first+1)%3, (first+2)%3)
	s.lose(allMembers...)
	s.recoverFromLog()
	s.wantValue("/late", "acknowledged")
}

// BenchmarkWorstDay reports the age of the oldest write that such a disaster loses.
func BenchmarkWorstDay(b *testing.B) {
	losses := runTotalLosses(b, b.N)
	slices.Sort(losses)
	b.ReportMetric(losses[len(losses)/2].Seconds(), "median-loss-s")
	b.ReportMetric(losses[len(losses)-1].Seconds(), "worst-loss-s")
}

// runTotalLosses runs several disasters in a row on the same cluster.
func runTotalLosses(t testing.TB, rounds int) (losses []time.Duration) {
	k := newVaultFixture(t)
	server := s3server.Start(t)
	check(t, os.Mkdir(filepath.Join(server.Root, "plane"), 0o700))
	s := newShippingFixture(k, k.withBucket(server.Endpoint))
	s.restartWith(demo.Tuning{SnapshotCount: 500, MaxWALs: 2, NoFsync: true})
	targets := []string{"s3://plane?pathStyle=true&endpoint=" + url.QueryEscape("http://"+server.Endpoint) + "&credentials=" + s.path("credentials"), s.path("disk1")}
	troubles := []func(){
		func() { s.awaitPurge(); s.takeover() },
		func() { _ = s.cluster.MoveLeader(t.Context(), s.follower()) },
		func() { _, _ = s.client.Defragment(t.Context(), s.client.Endpoints()[s.shipper()]) },
		func() { check(t, os.WriteFile(s.faults.ClockBack, nil, 0o600)) },
		func() {}, func() {}, func() {},
	}
	for round := 0; round < rounds && !t.Failed(); round++ {
		losses = append(losses, s.disaster(troubles[round%len(troubles)], targets[round%2]))
	}
	return losses
}

// TestIntegrationLongOutages stops all agents for one minute, and removes a target for ten.
func TestIntegrationLongOutages(t *testing.T) {
	if !sample.Exhaustive() {
		t.Skip("takes ten minutes: run it with make exhaustive")
	}
	s := newShippingFixture(newVaultFixture(t))
	s.restartWith(demo.Tuning{MaxWALs: 40, NoFsync: true}) // enough of the tests' small files for the minute without agents
	s.faults.LogRound = 0
	s.disaster(func() {
		check(t, os.Rename(s.path("disk2"), s.path("away")))
		s.kill(0, 1, 2)
		time.Sleep(time.Minute)
		s.run(0, 1, 2)
		time.Sleep(9 * time.Minute)
		check(t, os.Rename(s.path("away"), s.path("disk2")))
		for _, one := range s.waitCurrent() {
			if one.Gap != nil {
				t.Errorf("%s has a gap: %+v", one.Target, one.Gap)
			}
		}
		s.waitForEvent("log-stopped disk2")
	}, s.path("disk2"))
}

// awaitPurge waits until every member has purged its first WAL file.
func (s *shippingFixture) awaitPurge() {
	s.eventually(func() error {
		for _, m := range s.cluster.Config().Members {
			if first, _ := filepath.Glob(m.WAL() + "/0000000000000000-*.wal"); len(first) > 0 {
				return fmt.Errorf("%s is not purged yet", first[0])
			}
		}
		return nil
	})
}

func (s *shippingFixture) restartWith(tuning demo.Tuning) {
	check(s.t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(s.t, s.cluster.Tune(m, tuning))
	}
	check(s.t, s.cluster.Start(s.t.Context()))
}

func (s *shippingFixture) follower() string {
	leader, _ := s.cluster.Leader(s.t.Context())
	return allMembers[(slices.Index(allMembers, leader)+1)%3]
}

// takeover kills the agent that ships, and waits until another one has caught up.
func (s *shippingFixture) takeover() {
	s.kill(s.shipper())
	begin := time.Now()
	all := s.caughtUp()
	if s.t.Logf("another agent had caught up after %s", time.Since(begin)); all[0].Gap != nil || all[1].Gap != nil {
		s.t.Errorf("the takeover left a gap: %+v", all)
	}
}

// committedIndex returns the index of the last committed entry.
func (s *shippingFixture) committedIndex() (committed uint64) {
	s.t.Helper()
	s.eventually(func() error {
		for _, endpoint := range s.client.Endpoints() {
			status, err := s.client.Status(s.t.Context(), endpoint)
			if err != nil {
				return err
			}
			committed = max(committed, status.RaftIndex)
		}
		return nil
	})
	return committed
}

// caughtUp waits until every target holds all entries that are committed now.
func (s *shippingFixture) caughtUp() (all []raftlog.Status) {
	s.t.Helper()
	committed := s.committedIndex()
	wait.Poller{Interval: 200 * time.Millisecond}.Until(s.t, "the log to be shipped", func() error {
		all = s.waitCurrent()
		for _, one := range all {
			if one.Last < committed {
				return fmt.Errorf("%s has entry %d of %d", one.Target, one.Last, committed)
			}
		}
		return nil
	})
	return all
}

// disaster calls trouble, loses all hosts, and recovers. No write that was shipped before the
// trouble may be lost. It returns the age of the oldest lost write.
func (s *shippingFixture) disaster(trouble func(), target string) (loss time.Duration) {
	t := s.t
	s.run(0, 1, 2)
	restorePurged := s.holdRaftFiles()
	earlier, err := s.cluster.SaveSnapshot(t.Context(), "m1")
	check(t, err)
	check(t, os.Rename(earlier, s.path("earlier")))
	stop := s.write(400)
	s.waitCurrent()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go writeOtherEntries(ctx, s.client)
	time.Sleep(time.Second + rand.N(time.Second))
	shipped := time.Now()
	s.caughtUp()
	trouble()
	time.Sleep(rand.N(time.Second))
	s.kill(0, 1, 2)
	end := time.Now()
	s.lose(allMembers...)
	cancel()
	ledger := stop()
	restorePurged()
	for i, h := range s.cluster.Config().Hosts {
		for _, gone := range []string{s.path(fmt.Sprint("agent", i)), h.StatePath(), s.path("cases"), s.faults.ClockBack} {
			check(t, os.RemoveAll(gone))
		}
	}
	_, err = backup.RecordSigners(s.path("key.txt"), backup.TrustedKeys(cluster.Vault{SigningKey: s.path("sign")}))
	check(t, err)
	s.configure(func(c *cluster.Config) { c.Vault, c.Backup = nil, nil })
	image, _ := s.recoverFromLog("--target", target, "--identity", s.path("key.txt"))
	s.compareWithRealEtcd(image, s.path("earlier"))
	r, err := s.client.Get(t.Context(), "/ledger/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	check(t, err)
	written := map[string]int64{}
	for _, kv := range r.Kvs {
		written[string(kv.Key)] = kv.ModRevision
	}
	for _, a := range ledger {
		if written[a.key] < a.revision {
			loss = max(loss, end.Sub(a.at))
		}
	}
	if len(ledger) == 0 || ledger[0].at.After(shipped) {
		t.Fatal("nothing was written before the trouble, so the test proves nothing")
	}
	if end.Add(-loss).Before(shipped) {
		t.Errorf("a shipped write was lost: it was %s old", loss)
	}
	t.Logf("%d writes, %.0f a second; lost: the last %s", len(ledger), float64(len(ledger))/end.Sub(ledger[0].at).Seconds(), loss.Round(time.Millisecond))
	return loss
}
