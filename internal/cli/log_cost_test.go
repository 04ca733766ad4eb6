package cli

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/s3server"
)

// traffic counts the requests to a bucket.
type traffic struct {
	sync.Mutex
	requests      map[string]int
	sent, shipped int64
}

func (c *traffic) count(_ http.ResponseWriter, r *http.Request) bool {
	c.Lock()
	defer c.Unlock()
	kind := r.Method
	if r.URL.Query().Has("prefix") {
		kind = "LIST"
	}
	c.requests[kind]++
	if c.sent += r.ContentLength; strings.Contains(r.URL.Path, "/0/") {
		c.shipped += r.ContentLength
	}
	return false
}

// usage returns an agent's CPU time and resident memory.
func (r *agentProcess) usage() (cpu time.Duration, mib int) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", r.cmd.Process.Pid))
	check(r.t, err)
	field := func(n int) int { v, _ := strconv.Atoi(strings.Fields(string(b))[n-1]); return v }
	return time.Duration(field(14)+field(15)) * 10 * time.Millisecond, field(24) * os.Getpagesize() >> 20
}

// BenchmarkShipping measures an agent that ships to a directory and a bucket, and its effect on etcd.
func BenchmarkShipping(t *testing.B) {
	k, server, c := newVaultFixture(t), s3server.Start(t), &traffic{requests: map[string]int{}}
	bucket, err := minio.New(server.Endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")})
	check(t, err)
	check(t, bucket.MakeBucket(t.Context(), "plane", minio.MakeBucketOptions{}))
	every := time.Second
	s := newShippingFixture(k, k.withBucket(server.Proxy(t, c.count)), func(c *cluster.Config) { c.Vault.Log.Every = cluster.Span(every) })
	s.faults.LogRound = 0
	restart := func(with time.Duration) {
		s.agents[0].stop()
		every = with
		s.run(0)
		if s.eventually(s.agents[0].healthy); with > 0 {
			s.waitIdle()
		}
	}
	s.run(0)
	s.waitIdle()
	t.Run("agent", func(t *testing.B) {
		restart(0)
		_, without := s.agents[0].usage()
		for i, with := range []time.Duration{time.Second, 5 * time.Second, time.Second} {
			if i == 2 {
				check(t, bucket.EnableVersioning(t.Context(), "plane"))
			}
			restart(with)
			t.Logf("every %s, versions %v: %s", with, i == 2, s.minute(c, without))
		}
	})
	t.Run("etcd", func(t *testing.B) {
		rates, p99s := map[time.Duration][]int{}, map[time.Duration][]time.Duration{}
		for i := range 10 {
			restart(time.Duration(i%2) * time.Second)
			time.Sleep(3 * time.Second) // let it merge the segments from catching up
			_, p99 := s.measure(400)
			rate, _ := s.measure(0)
			rates[every], p99s[every] = append(rates[every], rate), append(p99s[every], p99)
		}
		t.Logf("writes a second, flat out: without %v, with %v", rates[0], rates[time.Second])
		t.Logf("p99 at 400 a second: without %v, with %v", p99s[0], p99s[time.Second])
	})
}

// minute measures one round of shipping and merging at 400 writes a second.
func (s *shippingFixture) minute(c *traffic, without int) string {
	stop := s.write(400)
	time.Sleep(10 * time.Second)
	c.Lock()
	c.requests, c.sent, c.shipped = map[string]int{}, 0, 0
	c.Unlock()
	begin := time.Now()
	before, most := s.agents[0].usage()
	cpu, mib := before, 0
	for time.Since(begin) < time.Minute {
		time.Sleep(50 * time.Millisecond)
		cpu, mib = s.agents[0].usage()
		most = max(most, mib)
	}
	c.Lock()
	defer c.Unlock()
	writes := len(slices.DeleteFunc(stop(), func(a acknowledged) bool { return a.at.Before(begin) }))
	share := 100 * (cpu - before).Minutes()
	return fmt.Sprintf("%d writes, %.1f %% of a core, %d MiB more, requests %v, %d bytes sent, %d stored for each write",
		writes, share, most-without, c.requests, c.sent, c.shipped/int64(writes))
}

func (s *shippingFixture) measure(perSecond int) (rate int, p99 time.Duration) {
	stop := s.write(perSecond)
	time.Sleep(4 * time.Second)
	all := stop()
	slices.SortFunc(all, func(a, b acknowledged) int { return int(a.took - b.took) })
	return len(all) / 4, all[len(all)*99/100].took.Round(100 * time.Microsecond)
}
