package cli

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/test/s3server"
)

// withWatchedBucket returns a change that makes a new bucket the second target. see gets its requests.
func (k *vaultFixture) withWatchedBucket(server *s3server.Server, see func(http.ResponseWriter, *http.Request) bool) func(*cluster.Config) {
	c, err := minio.New(server.Endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")})
	check(k.t, err)
	check(k.t, c.MakeBucket(k.t.Context(), "plane", minio.MakeBucketOptions{}))
	return k.withBucket(server.Proxy(k.t, see))
}

func TestIntegrationSnapshotIsDownloadedOnce(t *testing.T) {
	k := newVaultFixture(t)
	var downloads atomic.Int64
	withBucket := k.withWatchedBucket(s3server.Start(t), func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, backup.SnapshotPart) {
			downloads.Add(1)
		}
		return false
	})
	k.configure(func(c *cluster.Config) {
		withBucket(c)
		c.Vault.Targets, c.Backup.Scratch = c.Vault.Targets[1:], k.path("disk1")
	})
	k.must(exit.OK, "vault", "init")
	k.must(exit.OK, "backup", "--prove").wantStdout(t, "up to L4, from cloud")
	k.must(exit.OK, "agent", "--once")
	if left, err := os.ReadDir(k.path("disk1")); downloads.Load() != 2 || err != nil || len(left) > 0 {
		t.Errorf("got %d downloads and scratch files %v, %v; want one for each backup, and none", downloads.Load(), left, err)
	}
}

// BenchmarkProtect measures what three agents cost a cluster with a 2 GB db and a month of backups in a
// directory on etcd's disk and in a bucket. SALVOR_BASELINE names another binary to take backups with.
// With -short it measures only the latency.
func BenchmarkProtect(b *testing.B) {
	k, c := newVaultFixture(b), &traffic{requests: map[string]int{}}
	s := newShippingFixture(k, k.withWatchedBucket(s3server.StartInMemory(b), c.count), func(c *cluster.Config) { c.Watch.Every = cluster.Duration(time.Minute) })
	s.faults.LogRound, s.faults.TurnTTL = 0, 0
	s.addMonthOfBackups()
	s.fillTo(2e9)
	s.run(0, 1, 2)
	s.waitCurrent()
	syscall.Sync()

	b.Log("the cluster and the vault are ready")
	self, err := os.Executable()
	check(b, err)
	term := s.status().RaftTerm
	var perBackup map[string]int
	for _, binary := range slices.DeleteFunc([]string{os.Getenv("SALVOR_BASELINE"), self}, func(p string) bool { return p == "" }) {
		without := s.p99During(func() { time.Sleep(40 * time.Second) })
		once := exec.Command("nice", "-n", "10", binary, "agent", "--once", "--config", s.path("salvor.yaml")) // as in the unit
		once.Env = append(os.Environ(), faultsEnv+"={}")
		begin := time.Now()
		c.reset()
		with := s.p99During(func() {
			if out, err := once.CombinedOutput(); err != nil || !strings.Contains(string(out), "completed in") {
				b.Fatalf("backup: %v\n%s", err, out)
			}
		})
		perBackup = c.reset()
		perBackup["PUT"] -= int(time.Since(begin).Seconds()) // the log is counted below
		b.Logf("%s: p99 %s without, %s during a backup and test restore (%.2f times); it took %s and wrote %d MB; %d elections so far; requests %v",
			binary, without, with, with.Seconds()/without.Seconds(), time.Since(begin).Round(time.Second),
			once.ProcessState.SysUsage().(*syscall.Rusage).Oublock*512/1e6, s.status().RaftTerm-term, perBackup)
	}

	if testing.Short() {
		return
	}
	const window = 10 * time.Minute // the longest interval of an agent's checks
	stop := s.write(10)
	time.Sleep(window)
	stop()
	steady := c.reset()
	perMonth := func(kind string) float64 {
		return 720 * (float64(steady[kind])/window.Hours() + float64(perBackup[kind]))
	}
	b.Logf("requests in %s: %v; with hourly backups, %.2f PUT a second, and %.2f million GET and HEAD and %.2f million LIST a month",
		window, steady, perMonth("PUT")/720/3600, (perMonth("GET")+perMonth("HEAD"))/1e6, perMonth("LIST")/1e6)
}

func (c *traffic) reset() map[string]int {
	c.Lock()
	defer c.Unlock()
	defer clear(c.requests)
	return maps.Clone(c.requests)
}

func (s *shippingFixture) status() *clientv3.StatusResponse {
	status, err := s.client.Status(s.t.Context(), s.client.Endpoints()[0])
	check(s.t, err)
	return status
}

// p99During returns the 99th percentile of the latency of 100 writes a second.
func (s *shippingFixture) p99During(do func()) time.Duration {
	stop := s.write(100)
	do()
	all := stop()
	slices.SortFunc(all, func(a, b acknowledged) int { return int(a.took - b.took) })
	return all[len(all)*99/100].took.Round(100 * time.Microsecond)
}

// fillTo grows the db with 20 kB values that compress 4:1, and leaves the members running with fsync.
func (s *shippingFixture) fillTo(bytes int64) {
	s.restartWith(demo.Tuning{Quota: 8 << 30, SnapshotCount: 100, NoFsync: true})
	for n := 0; s.status().DbSize < bytes; {
		var puts []clientv3.Op
		for range 50 {
			value := make([]byte, 20_000)
			_, _ = rand.Read(value[:5000]) // never fails
			n++
			puts = append(puts, clientv3.OpPut(fmt.Sprint("/large/", n), string(value)))
		}
		s.eventually(func() error {
			_, err := s.client.Txn(s.t.Context()).Then(puts...).Commit()
			return err
		})
	}
	syscall.Sync()
	s.restartWith(demo.Tuning{Quota: 8 << 30})
}

// addMonthOfBackups stores the 191 backups that the default retention keeps of a month. Only their
// documents are ever read, so their parts are tiny.
func (s *shippingFixture) addMonthOfBackups() {
	var first struct{ Manifest catalog.Manifest }
	s.document(exit.OK, &first, "backup")
	cfg, err := config.Load(s.path("salvor.yaml"))
	check(s.t, err)
	ctx, m := s.t.Context(), first.Manifest
	for hours := 1; hours < 30*24; hours++ {
		if hours > 7*24 && hours%24 != 0 {
			continue
		}
		at := m.Created.Add(-time.Duration(hours) * time.Hour)
		v, err := backup.OpenVault(cfg, backup.Options{Encrypt: true, Now: func() time.Time { return at }})
		check(s.t, err)
		b, err := v.Begin(ctx, m.Cluster, time.Time{})
		check(s.t, err)
		_, err = b.Part(ctx, backup.SnapshotPart, strings.NewReader("old"))
		check(s.t, err)
		_, err = b.Commit(ctx, vault.Facts{Revision: m.Revision, Members: m.Members})
		check(s.t, err)
		check(s.t, v.Attest(ctx, catalog.Proof{Backup: b.ID(), When: at, Passed: true, Level: 4}))
		check(s.t, v.Close())
	}
}
