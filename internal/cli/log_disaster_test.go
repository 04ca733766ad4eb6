package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/test/s3server"
)

// withBucket puts the bucket "plane" in the place of the second folder.
func (k *keeping) withBucket(endpoint string) func(*cluster.Config) {
	k.credentials(s3server.SecretKey)
	return func(c *cluster.Config) {
		c.Vault.Targets[1] = cluster.VaultTarget{Name: "cloud",
			S3: &cluster.VaultS3{Endpoint: "http://" + endpoint, Bucket: "plane", PathStyle: true, Credentials: k.path("credentials")}}
	}
}

// TestWorstDay loses all machines at a random moment, one disaster after the other, and
// recovers from one target and the key. With SALVOR_DISASTERS=N it does so N times and
// holds the limits that are promised; beside other tests it allows for a busy machine.
func TestWorstDay(t *testing.T) {
	rounds, lossLimit, takeoverLimit := 2, 10*time.Second, 30*time.Second
	if n, err := strconv.Atoi(os.Getenv("SALVOR_DISASTERS")); err == nil {
		rounds, lossLimit, takeoverLimit = n, 2*time.Second, 10*time.Second
	}
	k := newKeeping(t)
	server := s3server.Start(t)
	check(t, os.Mkdir(filepath.Join(server.Root, "plane"), 0o700))
	s := newShipping(k, k.withBucket(server.Endpoint))
	targets := []string{"s3://plane?pathStyle=true&endpoint=" + url.QueryEscape("http://"+server.Endpoint) + "&credentials=" + s.path("credentials"), s.path("disk1")}
	troubles := []func(){
		func() { s.takeover(takeoverLimit) },
		func() { _ = s.cluster.MoveLeader(t.Context(), s.follower()) },
		func() { _, _ = s.client.Defragment(t.Context(), s.client.Endpoints()[s.shipper()]) },
		func() { check(t, os.WriteFile(s.orders.ClockBack, nil, 0o600)) },
		func() {}, func() {}, func() {},
	}
	var losses []time.Duration
	for round := 0; round < rounds && !t.Failed(); round++ {
		loss := s.disaster(troubles[round%len(troubles)], targets[round%2])
		if losses = append(losses, loss); loss > lossLimit {
			t.Errorf("round %d lost a write that was %s old", round, loss)
		}
	}
	slices.Sort(losses)
	t.Logf("%d disasters; age of the oldest lost write: median %s, worst %s", len(losses), losses[len(losses)/2], losses[len(losses)-1])
}

// TestLongOutages has all agents dead for a minute, and a target away for ten.
func TestLongOutages(t *testing.T) {
	if os.Getenv("SALVOR_DISASTERS") == "" {
		t.Skip("set SALVOR_DISASTERS: this takes minutes")
	}
	s := newShipping(newKeeping(t))
	s.orders.LogRound = 0
	loss := s.disaster(func() {
		check(t, os.Rename(s.path("disk2"), s.path("away")))
		s.kill(0, 1, 2)
		time.Sleep(time.Minute)
		s.run(0, 1, 2)
		time.Sleep(9 * time.Minute)
		check(t, os.Rename(s.path("away"), s.path("disk2")))
		for _, one := range s.current() {
			if one.Gap != nil {
				t.Errorf("%s has a gap: %+v", one.Target, one.Gap)
			}
		}
		s.hears("log-stopped disk2")
	}, s.path("disk2"))
	if loss > 2*time.Second {
		t.Errorf("a write is lost that was %s old", loss)
	}
}

func (s *shipping) follower() string {
	leader, _ := s.cluster.Leader(s.t.Context())
	return allMembers[(slices.Index(allMembers, leader)+1)%3]
}

// takeover kills the agent that ships.
func (s *shipping) takeover(limit time.Duration) {
	s.kill(s.shipper())
	begin := time.Now()
	all := s.current()
	took := time.Since(begin)
	if s.t.Logf("another agent had caught up after %s", took); took > limit || all[0].Gap != nil || all[1].Gap != nil {
		s.t.Errorf("after %s: %+v", took, all)
	}
}

// disaster plays one, right after a trouble, and gives the age of the oldest write that is lost.
func (s *shipping) disaster(trouble func(), target string) (loss time.Duration) {
	t := s.t
	s.run(0, 1, 2)
	earlier, err := s.cluster.SaveSnapshot(t.Context(), "m1")
	check(t, err)
	check(t, os.Rename(earlier, s.path("earlier")))
	stop := s.write(400)
	s.current()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go meddle(ctx, s.client)
	time.Sleep(time.Second + rand.N(3*time.Second))
	trouble()
	time.Sleep(rand.N(time.Second))
	s.kill(0, 1, 2)
	end := time.Now()
	s.lose(allMembers...)
	cancel()
	ledger := stop()
	for i, h := range s.cluster.Config().Hosts {
		for _, gone := range []string{s.path(fmt.Sprint("agent", i)), h.State(), s.path("cases"), s.orders.ClockBack} {
			check(t, os.RemoveAll(gone))
		}
	}
	s.configure(func(c *cluster.Config) { c.Vault, c.Backup = nil, nil })
	image, _ := s.recovered("--target", target, "--identity", s.path("key.txt"))
	s.equalsAMember(image, s.path("earlier"))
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
	if len(ledger) < 100 {
		t.Fatalf("%d writes prove nothing", len(ledger))
	}
	t.Logf("%d writes, %.0f a second; lost: the last %s", len(ledger), float64(len(ledger))/end.Sub(ledger[0].at).Seconds(), loss.Round(time.Millisecond))
	return loss
}
