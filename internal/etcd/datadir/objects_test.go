package datadir_test

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// hashObjects returns a hash of all keys and values in the order in which each delivers them, or
// its error.
func hashObjects(each func(fn func(key, value []byte) error) error) string {
	h := sha256.New()
	err := each(func(key, value []byte) error {
		_, _ = fmt.Fprintf(h, "%d %d ", len(key), len(value))
		_, _ = h.Write(key)
		_, _ = h.Write(value)
		return nil
	})
	if err != nil {
		return err.Error() // the objects before an error do not count
	}
	return hex.EncodeToString(h.Sum(nil))
}

func eachLive(t *testing.T, path string) string {
	return hashObjects(func(fn func(key, value []byte) error) error { return datadir.EachLive(t.Context(), path, fn) })
}

func objectsIn(t *testing.T, o *datadir.Objects) string {
	return hashObjects(func(fn func(key, value []byte) error) error { return o.Each(t.Context(), fn) })
}

// sameInOnePass checks that InspectObjects finds the same damage and objects as two separate reads.
// It returns 1 if the objects were readable, and otherwise 0.
func sameInOnePass(t *testing.T, what, dir string, want cluster.DataDir) int {
	t.Helper()
	d, o, err := datadir.InspectObjects(t.Context(), dir, "")
	defer o.Close()
	if diff := cmp.Diff(want, d); err != nil || diff != "" {
		t.Errorf("%s: InspectObjects differs from Inspect: %v %s", what, err, diff)
	}
	if !d.DB.OK {
		return 0
	}
	got, apart := objectsIn(t, o), eachLive(t, dbOf(dir))
	if got != apart {
		t.Errorf("%s: got objects %s from the inspection, want %s as from EachLive", what, got, apart)
	}
	if len(got) != 2*sha256.Size {
		return 0
	}
	return 1
}

// snapshotsInOnePass is like TestIntegrationRandomDamage, for a snapshot file.
func (c crashed) snapshotsInOnePass(t *testing.T) {
	path := filepath.Join(scratch(t), "s.db")
	sound, damaged := 0, 0
	for seed := range uint64(80) {
		copyFile(t, c.saved, path)
		if seed > 0 {
			if _, ok := corrupt(t, rand.New(rand.NewPCG(seed, 3)), path); !ok {
				continue
			}
		}
		want := must(datadir.InspectSnapshot(t.Context(), path))(t)
		got, o, err := datadir.InspectSnapshotObjects(t.Context(), path)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("seed %d: InspectSnapshotObjects differs from InspectSnapshot: %v %s", seed, err, diff)
		}
		if got.DB.OK {
			if got, apart := objectsIn(t, o), eachLive(t, path); got != apart {
				t.Errorf("seed %d: got objects %s from the inspection, want %s as from EachLive", seed, got, apart)
			} else if len(got) == 2*sha256.Size {
				sound++
			} else {
				damaged++
			}
		}
		o.Close()
	}
	if sound < 10 || damaged < 5 {
		t.Errorf("%d readable, %d not: the test proves nothing", sound, damaged)
	}
}

// liveObjects checks that Objects delivers every live key, does not hold the db's lock, and
// releases the file when it is closed.
func (c crashed) liveObjects(t *testing.T) {
	_, o, err := datadir.InspectObjects(t.Context(), c.stopped, "")
	if err != nil {
		t.Fatal(err)
	}
	lockLikeEtcd(t, dbOf(c.stopped)).Close() // reading the objects must not block etcd
	n := int64(0)
	if err := o.Each(t.Context(), func([]byte, []byte) error { n++; return nil }); err != nil || n == 0 {
		t.Fatalf("%d objects: %v", n, err)
	}
	if want := must(datadir.ContentOf(t.Context(), dbOf(c.stopped), 0))(t); n != want.Keys {
		t.Errorf("got %d objects, want %d", n, want.Keys)
	}
	if err := o.Each(t.Context(), func([]byte, []byte) error { return io.ErrClosedPipe }); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want the callback's error", err)
	}
	o.Close()
	o.Close()
	if err := o.Each(t.Context(), func([]byte, []byte) error { return nil }); err == nil {
		t.Error("Each succeeded after Close, want an error")
	}
	open := must(os.ReadDir("/proc/self/fd"))(t)
	for _, f := range open {
		if to, _ := os.Readlink("/proc/self/fd/" + f.Name()); to == dbOf(c.stopped) {
			t.Errorf("%s is still open", to)
		}
	}
}
