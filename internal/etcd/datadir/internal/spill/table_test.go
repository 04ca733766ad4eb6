package spill

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestKeyTable compares a Table with a map.
func TestKeyTable(t *testing.T) {
	table, want := NewTable[int](), map[string]int{}
	random := rand.New(rand.NewPCG(2, 2))
	for i := range 200_000 {
		key := fmt.Sprint(random.IntN(60_000))
		v, known := table.At([]byte(key))
		if was, ok := want[key]; known != ok || *v != was {
			t.Fatalf("%s: %d %v, want %d %v", key, *v, known, was, ok)
		}
		*v, want[key] = i, i
	}
	n := 0
	for i := range table.shards {
		table.shards[i].each(func(KeyID, int) { n++ })
	}
	if n != len(want) {
		t.Errorf("%d keys, want %d", n, len(want))
	}
}

// exerciseSpilledTable repeatedly updates and inserts keys in a table that has spilled to disk.
func exerciseSpilledTable(t *testing.T, table *Table[int64]) {
	t.Helper()
	table.limit = 4096
	want := map[string]int64{}
	random := rand.New(rand.NewPCG(8, 8))
	for i := range 20_000 {
		key := fmt.Sprintf("k%d", random.IntN(8_000)) // some are new
		h, known := table.At([]byte(key))
		if rev, changed := want[key]; changed && (!known || *h != rev) {
			t.Fatalf("%s was changed to %d and is %+v", key, rev, *h)
		}
		*h = int64(1_000_000 + i)
		want[key] = *h
	}
	if err := table.Err(); err != nil || table.slots > 2*4096 {
		t.Errorf("%d slots in memory, %v", table.slots, err)
	}
	for key, rev := range want {
		if h, known := table.Lookup([]byte(key)); !known || h != rev {
			t.Fatalf("%s is %+v, want %d", key, h, rev)
		}
	}
}

// summing is the rules of a tracker whose state is the sum of a key's events.
type summing struct{}

func (summing) Step(_ KeyID, v *int64, e int64) error { *v += e; return nil }
func (summing) Restored(v int64) int64                { return v }
func (summing) Pack(b []byte, e int64) []byte         { return binary.AppendVarint(b, e) }

func (summing) Unpack(b []byte) (int64, bool) {
	e, n := binary.Varint(b)
	return e, n == len(b)
}

// TestTracker compares a tracker with a map, in memory and after spilling at different points.
func TestTracker(t *testing.T) {
	codec := &Codec[int64]{
		Size: 8,
		Put:  func(b []byte, v int64) { binary.NativeEndian.PutUint64(b, uint64(v)) },
		Get:  func(b []byte) int64 { return int64(binary.NativeEndian.Uint64(b)) },
	}
	for _, slots := range []int{0, 1, 3_000, 6_000} {
		tracker := NewTracker(summing{}, t.TempDir(), slots)
		random := rand.New(rand.NewPCG(3, 3))
		want, total := map[string]int64{}, int64(0)
		for i := range int64(30_000) {
			key := fmt.Sprintf("k%d", random.IntN(5_000))
			want[key] += i + 1
			total += i + 1
			if err := tracker.Add([]byte(key), i+1); err != nil {
				t.Fatal(err)
			}
		}
		visited := int64(0)
		table, err := tracker.Finish(t.Context(), func(err error) error { return err }, func(v int64) { visited += v }, codec)
		if err != nil || visited != total || table.Spilled() != (slots > 0) {
			t.Fatalf("%d slots: got a sum of %d, spilled = %t, %v; want %d", slots, visited, table.Spilled(), err, total)
		}
		for key, sum := range want {
			if got, known := table.Lookup([]byte(key)); !known || got != sum {
				t.Fatalf("%d slots: %s is %d, want %d", slots, key, got, sum)
			}
		}
		if slots > 0 {
			exerciseSpilledTable(t, table)
		}
		table.Close()
	}
}
