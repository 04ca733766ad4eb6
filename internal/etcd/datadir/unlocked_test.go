package datadir_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/wait"
)

// TestInspectUnlockedDuringWrites reads the db of an etcd that is writing constantly. Each read
// must either fail or return exactly one revision.
func TestInspectUnlockedDuringWrites(t *testing.T) {
	m := newMembers(t, t.TempDir(), 1)[0]
	m.cfg.BackendBatchInterval = 4 * time.Millisecond
	start(t, m)
	workload(t, m.client, 60)
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = m.client.Put(ctx, fmt.Sprintf("/registry/pods/default/w%d", i%40), fmt.Sprint(i))
			if i%5 == 0 {
				_, _ = m.client.Delete(ctx, fmt.Sprintf("/registry/pods/default/w%d", (i+7)%40))
			}
			if i%64 == 63 {
				time.Sleep(30 * time.Millisecond) // let some reads succeed
			}
		}
	})
	defer writer.Wait()
	defer stop()
	whole, refused := 0, 0
	for start := time.Now(); (whole < 15 || refused < 15) && time.Since(start) < wait.StallLimit; {
		revision, n, err := countUnlocked(t, m.dir)
		switch {
		case errors.Is(err, datadir.ErrConcurrentWrite):
			refused++
		case err != nil:
			t.Fatal(err)
		default:
			whole++
			r, err := m.client.Get(t.Context(), "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly(), clientv3.WithRev(revision))
			if err != nil || r.Count != n {
				t.Fatalf("revision %d has %d objects, %v of them were read: %v", revision, r.Count, n, err)
			}
		}
	}
	if whole < 5 || refused < 5 {
		t.Errorf("%d successful reads, %d failed: the test proves nothing", whole, refused)
	}
}

// countUnlocked counts the objects in the db of a running etcd.
func countUnlocked(t *testing.T, dir string) (revision, n int64, err error) {
	t.Helper()
	d, o, err := datadir.InspectUnlocked(t.Context(), dir, "")
	defer o.Close()
	if err != nil {
		return 0, 0, err
	}
	if !o.InUse() || !d.DB.OK || d.DB.Value.InUse == 0 || len(d.Damage) > 0 {
		t.Fatalf("in use %t, db %+v, damage %+v", o.InUse(), d.DB, d.Damage)
	}
	err = o.Each(t.Context(), func([]byte, []byte) error { n++; return nil })
	return d.DB.Value.Revision, n, err
}

// lockLikeEtcd takes the exclusive lock on a db, as bbolt does.
func lockLikeEtcd(t *testing.T, path string) *os.File {
	t.Helper()
	f := must(os.OpenFile(path, os.O_RDWR, 0))(t)
	t.Cleanup(func() { _ = f.Close() })
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		t.Fatal(err)
	}
	return f
}

// unlocked checks that InspectUnlocked finds the same objects and damage in a locked db as in an
// idle one, never blocks etcd, and detects a commit made before the objects have been read.
func (c crashed) unlocked(t *testing.T) {
	dir := c.copy(t, c.stopped)
	rest, o, err := datadir.InspectObjects(t.Context(), dir, "")
	if err != nil {
		t.Fatal(err)
	}
	want := objectsIn(t, o)
	o.Close()
	f := lockLikeEtcd(t, dbOf(dir))

	d, o, err := datadir.InspectObjects(t.Context(), dir, "")
	if err != nil || !o.InUse() || d.DB.Value.InUse != 0 {
		t.Fatalf("locked db: got %+v, %v; want only its metadata to be read", d.DB, err)
	}
	if err := o.Each(t.Context(), func([]byte, []byte) error { return nil }); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("objects of a db in use: got %v, want ErrInUse", err)
	}
	o.Close()

	d, o, err = datadir.InspectUnlocked(t.Context(), dir, "")
	if err != nil || !o.InUse() || d.DB.Value.InUse == 0 || d.DB.Value.InUse != rest.DB.Value.InUse || len(d.Damage) > 0 {
		t.Fatalf("%+v, at rest %+v: %v", d, rest, err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_UN); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		t.Errorf("the reader blocks etcd from locking its db: %v", err)
	}
	if got := objectsIn(t, o); got != want {
		t.Errorf("got objects %s, want %s", got, want)
	}
	simulateCommit(t, dbOf(dir))
	if err := o.Each(t.Context(), func([]byte, []byte) error { return nil }); !errors.Is(err, datadir.ErrConcurrentWrite) {
		t.Errorf("after a commit: got %v, want ErrConcurrentWrite", err)
	}
	o.Close()

	b := must(os.ReadFile(dbOf(dir)))(t)
	leaf := keyLeaf(t, b, int(binary.NativeEndian.Uint32(b[24:])))
	if _, err := f.WriteAt(make([]byte, 64), int64(leaf)); err != nil {
		t.Fatal(err)
	}
	d, o, err = datadir.InspectUnlocked(t.Context(), dir, "")
	if err != nil || len(d.Damage) == 0 || d.Damage[0].File != dbOf(dir) || d.Damage[0].Offset != int64(leaf) {
		t.Errorf("damage of a db in use: got %+v, %v; want damage in the first leaf", d.Damage, err)
	}
	if err := o.Each(t.Context(), func([]byte, []byte) error { return nil }); err == nil {
		t.Error("Each succeeded on a damaged db, want an error")
	}
	o.Close()
}

// simulateCommit overwrites a db in place with a copy that has one more bbolt commit.
func simulateCommit(t *testing.T, path string) {
	t.Helper()
	from := filepath.Join(t.TempDir(), "db")
	copyFile(t, path, from)
	commitWithBolt(t, from)
	b := must(os.ReadFile(from))(t)
	f := must(os.OpenFile(path, os.O_WRONLY, 0))(t)
	defer f.Close()
	if _, err := f.WriteAt(b, 0); err != nil {
		t.Fatal(err)
	}
}

// commitWithBolt makes one commit with bbolt.
func commitWithBolt(t *testing.T, path string) {
	t.Helper()
	db := must(bolt.Open(path, 0o600, &bolt.Options{NoFreelistSync: true}))(t)
	defer db.Close()
	if err := db.Update(func(tx *bolt.Tx) error { return tx.Bucket([]byte("meta")).Put([]byte("x"), []byte("y")) }); err != nil {
		t.Fatal(err)
	}
}
