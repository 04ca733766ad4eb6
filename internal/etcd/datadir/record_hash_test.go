package datadir_test

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// The db has several pieces, and etcd commits and reuses pages all the time.
func TestHashRunningDuringWrites(t *testing.T) {
	m := newMembers(t, t.TempDir(), 1)[0]
	m.cfg.BackendBatchInterval = time.Millisecond
	start(t, m)
	db := filepath.Join(m.dir, "member", "snap", "db")
	workload(t, m.client, 60)
	old := must(m.client.Put(t.Context(), "price", "RIGHTVALUE"))(t).Header.Revision
	must(m.client.Compact(t.Context(), old))(t)
	var revision int64
	for i := range 60 {
		revision = must(m.client.Put(t.Context(), fmt.Sprint("large", i%50), strings.Repeat("x", 100<<10)))(t).Header.Revision
	}
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = m.client.Txn(ctx).Then(clientv3.OpPut(fmt.Sprint("w", i%9), "x"), clientv3.OpDelete(fmt.Sprint("large", i%50))).Commit()
		}
	})
	var running []datadir.RecordHash
	for range 20 {
		running = append(running, must(datadir.HashRunning(t.Context(), db, revision))(t))
	}
	stop()
	writer.Wait()
	if h := must(datadir.HashRunning(t.Context(), db, old-1))(t); !h.Compacted {
		t.Errorf("got %+v for a compacted revision, want Compacted", h)
	}
	m.stop()
	want := must(datadir.HashRecords(t.Context(), db, revision))(t)
	for _, got := range running {
		if got != want || got.Sum == 0 || got.CompactRevision != old {
			t.Fatalf("got %+v while etcd was running, want %+v, compacted at %d", got, want, old)
		}
	}
	if _, err := datadir.HashRunning(t.Context(), db, revision); err == nil {
		t.Error("HashRunning accepted a file that no etcd has open")
	}
	if _, err := datadir.HashRecords(t.Context(), db, 1<<40); err == nil {
		t.Error("HashRecords accepted a future revision")
	}
	if got := must(datadir.HashRecords(t.Context(), db, revision-1))(t); got == want {
		t.Error("the hash does not cover the last revision")
	}
	edit(t, db, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("RIGHTVALUE"), []byte("WRONGVALUE")) })
	if got := must(datadir.HashRecords(t.Context(), db, revision))(t); got == want {
		t.Error("the hash does not show a changed value")
	}
}
