package vault_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/s3server"
)

// This test kills a process that backs up to and prunes a bucket with object lock. Its clock is far
// ahead, so it considers all locks expired while the bucket does not. Complete backups must stay
// complete in the bucket, and incomplete ones must never be listed.
func TestIntegrationKillLocked(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s := s3server.Start(t)
	_, bucket := lockedBucket(t, s)
	w := newWorld(t, 0)
	w.cfg.Targets = []target.Target{w.dirTarget("disk"), bucket}
	both := w.cfg.Targets
	rng := rand.New(rand.NewPCG(0x5a19, 1))
	const kills = 8
	seed, said, pruned := uint64(1), map[string]bool{}, 0
	begin := time.Now()
	if _, err := write(t.Context(), w.vault(), seed, begin.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	seed++
	span := max(time.Second, 6*time.Since(begin))
	for i := 0; i < kills || i < 5*kills && (len(said) < 5 || pruned == 0); i++ {
		if i >= kills {
			span += span / 4 // the host has become slower since span was measured
		}
		for _, id := range w.killed(s.Endpoint, seed, "LOCKED=1", time.Duration(rng.Int64N(int64(span)))) {
			said[id] = true
		}
		seed = uint64(len(said)) + 3
		w.cfg.Targets = []target.Target{bucket}
		pruned = w.assertAllInBucket(said, i%4 == 3)
		w.cfg.Targets = both
	}
	if len(said) < 5 || pruned == 0 {
		t.Errorf("%d backups completed and %d were pruned from the disk: the kills came too early for a meaningful test", len(said), pruned)
	}
	w.advanceClock(time.Duration(seed+48) * time.Hour)
	if _, err := w.vault().Collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.cfg.Targets = []target.Target{bucket}
	w.assertAllInBucket(said, true)
	t.Logf("%d kills, %d backups completed, %d of them are on the bucket only", kills, len(said), pruned)
}

// assertAllInBucket checks that every committed backup is complete in the bucket, and returns how
// many are no longer on the disk.
func (w *world) assertAllInBucket(committed map[string]bool, thorough bool) (only int) {
	w.t.Helper()
	cat := w.list()
	for _, p := range cat.Problems {
		if p.Code != vault.Leftover {
			w.t.Fatalf("after a kill: %+v", p)
		}
	}
	whole := map[string]bool{}
	for _, e := range cat.Entries {
		for _, c := range e.Copies {
			whole[e.Manifest.ID] = whole[e.Manifest.ID] || c.State == catalog.Complete && c.Target == "bucket"
		}
		if thorough && whole[e.Manifest.ID] {
			w.mustRead(e)
		}
	}
	for id := range committed {
		if !whole[id] {
			w.t.Errorf("backup %s was committed and locked, but is no longer complete: %s", id, codes(cat))
		}
		if _, err := os.Stat(filepath.Join(w.dirs["disk"], "backups", id)); err != nil {
			only++
		}
	}
	return only
}
