package failures

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/wait"
)

// client returns a client of m1.
func (l *lab) client() *clientv3.Client {
	l.t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: l.member("m1").ClientURLs, Logger: zap.NewNop()})
	l.must(err)
	return c
}

// update writes keys in guarded transactions as Kubernetes does, including some whose guard fails.
// It then compacts, and returns the revision.
func (l *lab) update(value string, count int) int64 {
	l.t.Helper()
	c := l.client()
	defer c.Close()
	ctx := wait.Context(l.t)
	write := func(key string, guard int64) {
		_, err := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", guard)).Then(clientv3.OpPut(key, fmt.Sprint(value, guard))).Commit()
		l.must(err)
	}
	for i := range count {
		key, guard := fmt.Sprint("object-", i), int64(0)
		now, err := c.Get(ctx, key)
		l.must(err)
		if len(now.Kvs) > 0 {
			guard = now.Kvs[0].ModRevision
		}
		write(key, guard)
		if i%2 == 0 {
			write(key, guard) // fails, because the guard is now stale
		}
	}
	_, err := c.Put(ctx, "gone/"+value, value)
	l.must(err)
	gone, err := c.Delete(ctx, "gone/", clientv3.WithPrefix())
	l.must(err)
	_, err = c.Compact(ctx, gone.Header.Revision, clientv3.WithCompactPhysical())
	l.must(err)
	return gone.Header.Revision
}

// Snapshots are copied over the db of a restored cluster. The snapshot that it was restored from
// belongs to another history, whether or not the WAL has passed its index.
func TestIntegrationSnapshotOverDB(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct{ before, after int }{"the WAL is ahead": {8, 20}, "the snapshot is ahead": {60, 4}} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t).up()
			l.update("a", x.before)
			earlier, same := filepath.Join(l.dir, "earlier.db"), filepath.Join(l.dir, "same.db")
			l.mustCtl("m1", "snapshot", "save", earlier)
			for _, m := range l.cfg.Members {
				l.restore(m.Name, earlier, l.restoreFlags(m.Name)...)
			}
			l.up().update("b", x.after)
			l.mustCtl("m1", "snapshot", "save", same)
			revision := l.update("c", 3)
			l.kill("m1", "m2", "m3")
			plant := func(snapshot string, members ...cluster.Member) diagnose.Diagnosis {
				b, err := os.ReadFile(snapshot)
				l.must(err)
				for _, m := range members {
					l.must(os.WriteFile(m.DB(), b, 0o600))
				}
				return l.diagnose()
			}
			m1 := l.member("m1")
			var files []cluster.SnapshotFacts
			for _, path := range []string{earlier, same} {
				s, err := datadir.InspectSnapshot(t.Context(), path)
				l.must(err)
				files = append(files, s)
			}
			files[1].Path = objectstest.Zip(t, files[1].Path, filepath.Join(t.TempDir(), "s.zip")) // as k3s stores it
			if got := opener.CompareHistories(t.Context(), m1.WAL(), files); (got[0].Value == datadir.Forked) != (x.after > x.before) || got[0].Value == datadir.SameHistory || got[1].Value != datadir.SameHistory {
				t.Errorf("relation to the WAL: the earlier snapshot %v, the later one %v", got[0], got[1])
			}
			l.must(os.Truncate(files[1].Path, 100))
			if got := opener.CompareHistories(t.Context(), m1.WAL(), files); !got[0].OK || got[1].OK {
				t.Errorf("got %+v, want only the relation of the zip that cannot be extracted to be unknown", got)
			}
			salvage := func() (datadir.Report, error) {
				return datadir.Salvage(t.Context(), cluster.MemberFiles{DB: m1.DB(), WALDir: m1.WAL()}, filepath.Join(t.TempDir(), "image"), nil)
			}

			if d := plant(same, m1); hasFinding(d, rules.WALOfOtherHistory) || d.Scenario != diagnose.Stopped {
				t.Errorf("a snapshot of the same history: %s, %v", d.Scenario, codesOf(d))
			}
			if r, err := salvage(); err != nil || r.Revision != revision {
				t.Errorf("a snapshot of the same history is replayed to revision %d, want %d: %v", r.Revision, revision, err)
			}
			l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: earlier}}
			d := plant(earlier, l.cfg.Members...)
			if c, ok := d.Chosen(); !hasFinding(d, rules.WALOfOtherHistory) || ok && c.Loss.NoneKnown() {
				t.Errorf("a snapshot of the previous history: %s from %s, loss %+v, %v", d.Scenario, c.ID, c.Loss, codesOf(d))
			}
			if r, err := salvage(); err == nil && r.LastIndex > r.DBIndex {
				t.Errorf("part of the WAL was replayed on the previous history: %+v", r)
			}
		})
	}
}
