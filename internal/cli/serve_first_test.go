package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/test/bench/bulk"
	"github.com/salvor-project/salvor/test/measure"
	"github.com/salvor-project/salvor/test/s3server"
)

const servingFirst = "majority-lost --rebuild=one"

// The host gets the backup and the log with presigned URLs. If the bucket refuses those, the coordinator does.
func TestIntegrationHostReadsTheVault(t *testing.T) {
	k := newVaultFixture(t)
	var refuse atomic.Bool
	var direct, relayed atomic.Int64
	var segments sync.Map
	s := newShippingFixture(k, k.withWatchedBucket(s3server.Start(t), func(w http.ResponseWriter, r *http.Request) bool {
		switch presigned := r.URL.Query().Has("X-Amz-Signature"); {
		case presigned && refuse.Load():
			w.WriteHeader(http.StatusForbidden)
			return true
		case presigned && strings.Contains(r.URL.Path, "/log/"):
			direct.Add(1)
			if _, again := segments.LoadOrStore(r.URL.Path, true); again {
				t.Errorf("the host downloaded %s twice", r.URL.Path)
			}
		case !presigned && r.Method == http.MethodGet && strings.Contains(r.URL.Path, backup.SnapshotPart):
			relayed.Add(1)
		}
		return false
	}))
	s.run(0)
	s.waitCurrent()
	s.put("/late", "only in the log")
	s.caughtUp()
	s.kill(0)
	check(t, os.Rename(s.path("disk1"), s.path("away")))
	for _, refused := range []bool{false, true} {
		s.lose(allMembers...)
		refuse.Store(refused)
		direct.Store(0)
		relayed.Store(0)
		e := s.must(exit.OK, "recover", "--rebuild", "one", "--accept-loss", "unknown")
		if (relayed.Load() > 0) != refused || (direct.Load() > 0) == refused || strings.Contains(e.err, "X-Amz") {
			t.Errorf("refused = %t: got %d requests of the host and %d of the coordinator:\n%s", refused, direct.Load(), relayed.Load(), e.err)
		}
		e.wantStdout(t, "New writes are only on m1 until m2 has joined", "All keys matched the source")
		s.connect("m3")
		s.wantValue("/late", "only in the log")
	}
}

// An operator who does not resume a half-grown cluster can finish it with another recovery.
func TestIntegrationHalfGrownCluster(t *testing.T) {
	s := newFixture(t, servingFirst)
	p, finish := s.startPaused(faults{WaitAt: string(action.KindAddLearner), Waiting: s.path("waiting")}, s.recoverArgs()...)
	check(t, p.Kill())
	finish()
	s.checkLocksReleased()
	s.must(exit.OK, "recover", "--yes")
	s.checkLedger()
	if id, names := s.members(t.Context()); id == s.id || len(names) != 3 {
		t.Errorf("got the cluster %x with %v, want the new one with three members", id, names)
	}
}

// BenchmarkLargeRecovery recovers from one survivor with keys of 8 kB. The larger size needs 40 GB of disk space.
func BenchmarkLargeRecovery(b *testing.B) {
	for _, keys := range []int{125_000, 1_000_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			s := newShippingFixture(newVaultFixture(b))
			s.restartWith(demo.Tuning{Quota: 12 << 30})
			s.lose("m2", "m3")
			s.must(exit.OK, "recover", "--accept-loss", "unknown") // a WAL that starts at entry 1 would contradict the added keys
			check(b, os.RemoveAll(s.path("cases")))
			s.lose("m2", "m3")
			db := s.cluster.Config().Members[0].DB()
			check(b, bulk.Append(db, keys, func(n int) (key, value []byte, err error) {
				return fmt.Appendf(nil, "/large/%07d", n), bytes.Repeat([]byte{byte(n)}, 8000), nil
			}))
			begin := time.Now()
			p, finish := s.start(faults{}, "recover", "--accept-loss", "unknown")
			peak := measure.WatchAnonymous(func(pid int, command string) bool {
				return pid == p.Pid || strings.Contains(command, "\x00host\x00serve")
			})
			finish().must(b, exit.OK)
			b.ReportMetric(time.Since(begin).Seconds(), "verified-s")
			b.ReportMetric(float64(peak())/1e6, "anonymous-MB")
			for _, e := range s.load().Journal {
				if e.Event == casefile.EventDone && e.Step.Kind() == action.KindCheckHash {
					b.ReportMetric(e.At.Sub(begin).Seconds(), "serving-s")
				}
			}
			s.connect("m3")
			if r, err := s.client.Get(b.Context(), "/large/", clientv3.WithPrefix(), clientv3.WithCountOnly()); err != nil || r.Count != int64(keys) {
				b.Errorf("got %v, %v; want %d keys", r, err, keys)
			}
		})
	}
}
