package datadir

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/spill"
)

// writeLargeDB writes a db with n revisions of random keys, at about a million records per second.
// If wrong is set, it includes a few invalid records and omits a lease.
func writeLargeDB(t testing.TB, path string, n, keys int, wrong bool) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := bolt.NewWriter(context.Background(), f, 4096, nil)
	tree := w.NewTree("key")
	random := rand.New(rand.NewPCG(5, uint64(n)))
	last := make([]keyState, keys)
	for rev := int64(2); rev < int64(n)+2; rev++ {
		k := int(rev) - 2 // every key once, then random ones
		if k >= keys {
			k = random.IntN(keys)
		}
		h, r := last[k], revision{main: rev}
		rec := record{key: fmt.Appendf(nil, "k%d", k)}
		switch {
		case h.version > 0 && random.IntN(10) == 0:
			r.tombstone = true
			h = keyState{}
		default:
			if h.version == 0 {
				h.create = rev
			}
			h.mod, h.version, h.lease = rev, h.version+1, []int64{0, 1, 3}[random.IntN(3)]
			rec.create, rec.mod, rec.version, rec.lease = h.create, h.mod, h.version, h.lease
		}
		if wrong && random.IntN(n/7) == 0 {
			rec.version += 3
		}
		last[k] = h
		if err := tree.Add(r.bytes(), rec.appendTo(nil)); err != nil {
			t.Fatal(err)
		}
	}
	err = tree.Finish()
	if err == nil {
		number := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
		leases := smallBucket{}
		for _, id := range []int64{1, 3} {
			if leases[leaseKey(id)], err = proto.Marshal(&leasepb.Lease{ID: id, TTL: 600}); err != nil || wrong {
				break
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		err = finishDB(w, map[string]smallBucket{
			string(schema.Meta.Name()):  {string(schema.MetaConsistentIndexKeyName): number(uint64(n)), string(schema.MetaTermKeyName): number(2)},
			string(schema.Lease.Name()): leases,
		}, 1)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestIntegrationSpilledCheckMatchesInMemory checks that spilling to disk does not change the result of a check.
func TestIntegrationSpilledCheckMatchesInMemory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	writeLargeDB(t, path, 30_000, 5_000, true)
	p, err := bolt.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	judge := func(slots int) (checkResult, []string, map[int64]int) {
		bound := map[int64]bool{1: true, 2: true, 3: true}
		c, err := check(t.Context(), p, 0, checkOptions{keepKeyIndex: true, trackedLeases: bound, maxSlots: slots})
		if err != nil {
			t.Fatal(err)
		}
		var said []string
		for _, d := range c.dataDefects() {
			said = append(said, d.Error())
		}
		slices.Sort(said)
		n := map[int64]int{}
		for id, keys := range c.checker.leaseKeys {
			n[id] = len(keys)
		}
		return c, said, n
	}
	want, said, bound := judge(1 << 30)
	if len(said) < 3 || len(bound) != 3 || bound[1] < 500 || want.checker.orphans < 1000 {
		t.Fatalf("%q, %v, %d orphans: the test proves nothing", said, bound, want.checker.orphans)
	}
	for _, slots := range []int{1, 3_000, 6_000} {
		got, also, boundAlso := judge(slots)
		if !got.checker.keys.Spilled() {
			t.Errorf("%d slots: nothing was spilled: the test proves nothing", slots)
		}
		if diff := cmp.Diff(said, also) + cmp.Diff(bound, boundAlso); diff != "" {
			t.Errorf("%d slots: %s", slots, diff)
		}
		if got.liveKeys != want.liveKeys || got.records != want.records || got.checker.orphans != want.checker.orphans {
			t.Errorf("%d slots: got %d keys, %d records, %d orphans; want %d, %d, %d", slots, got.liveKeys, got.records, got.checker.orphans, want.liveKeys, want.records, want.checker.orphans)
		}
		for k := range 5_100 { // some do not exist
			key := fmt.Appendf(nil, "k%d", k)
			a, _ := want.checker.keys.Lookup(key)
			b, _ := got.checker.keys.Lookup(key)
			c, _ := got.checker.keys.At(key)
			if a != b || a != *c {
				t.Fatalf("%d slots: %s is %+v and %+v, want %+v", slots, key, b, *c, a)
			}
		}
		got.checker.close()
		expectSameLiveIndex(t, p, slots)
	}
}

// expectSameLiveIndex checks that spilling does not change which records are live.
func expectSameLiveIndex(t *testing.T, p *bolt.File, slots int) {
	t.Helper()
	all, err := p.Buckets(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range []int64{0, 12_345} {
		want, err := buildLiveIndex(t.Context(), p, at, true, "")
		if err != nil {
			t.Fatal(err)
		}
		s := newLiveIndex(p, at, "")
		found := spill.NewTracker(s, t.TempDir(), slots)
		s.tracker = spill.NewAsyncTracker(found)
		if err := p.Each(t.Context(), all[string(schema.Key.Name())], s.visitor(true)); err != nil {
			t.Fatal(err)
		}
		if err := s.finish(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !found.Spilled() && at == 0 {
			t.Errorf("%d slots: nothing was spilled: the test proves nothing", slots)
		}
		if s.keys != want.keys || s.bytes != want.bytes || s.records != want.records || want.keys < 1000 {
			t.Errorf("%d slots at %d: %d keys of %d bytes, want %d of %d", slots, at, s.keys, s.bytes, want.keys, want.bytes)
		}
		for i := range want.records {
			if s.live.has(i) != want.live.has(i) {
				t.Fatalf("%d slots at %d: liveness of record %d differs", slots, at, i)
			}
		}
	}
}
