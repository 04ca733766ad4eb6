package datadir_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/wait"
)

// The compaction leaves deleted keys behind on free pages, without their tombstones.
func TestKeyIndexAgreesWithEtcd(t *testing.T) {
	m := newMembers(t, t.TempDir(), 1)[0]
	start(t, m)
	ctx, c := wait.Context(t), m.client
	const keys = 60
	name := func(i int) string { return fmt.Sprint("/key/", i%keys) }
	for i := range 4 * keys {
		revision := must(c.Put(ctx, name(i), strings.Repeat(fmt.Sprint(i), i*i%9000)))(t).Header.Revision
		if i%7 == 0 {
			must(c.Delete(ctx, name(i+11)))(t)
		}
		if i%keys == keys-5 {
			must(c.Compact(ctx, revision, clientv3.WithCompactPhysical()))(t)
		}
	}
	must(c.Put(ctx, "/unwanted", "x"))(t)
	stream := must(c.SnapshotWithVersion(ctx))(t).Snapshot
	defer stream.Close()
	snapshot := must(io.ReadAll(stream))(t)
	wanted := func(key []byte) bool { return bytes.HasPrefix(key, []byte("/key/")) }
	index := must(datadir.ParseKeyIndex(must(datadir.IndexKeys(bytes.NewReader(snapshot), wanted))(t).Bytes()))(t)

	live := must(c.Get(ctx, "/key/", clientv3.WithPrefix()))(t).Kvs
	if len(index) != len(live) || len(live) == keys {
		t.Errorf("the index has %d keys, and etcd %d of %d", len(index), len(live), keys)
	}
	for _, kv := range live {
		entry := index.Find(kv.Key)
		if value, err := entry.Value(bytes.NewReader(snapshot), kv.Key); err != nil || entry.Revision != kv.ModRevision || !bytes.Equal(value, kv.Value) {
			t.Errorf("%s: got revision %d and %d bytes (%v), want %d and %d", kv.Key, entry.Revision, len(value), err, kv.ModRevision, len(kv.Value))
		}
	}
	if _, err := index.Find(live[0].Key).Value(bytes.NewReader(snapshot), live[1].Key); err == nil {
		t.Error("another key's record was accepted")
	}
	if _, err := datadir.ParseKeyIndex(index.Bytes()[1:]); err == nil {
		t.Error("a truncated index was accepted")
	}
	_, from, _ := bytes.Cut(snapshot, live[0].Key)
	for what, damaged := range map[string][]byte{"truncated": snapshot[:len(snapshot)/2], "zeroed": append(snapshot[:8192:8192], make([]byte, len(snapshot))...), "headless": from} {
		if _, err := datadir.IndexKeys(bytes.NewReader(damaged), wanted); err == nil {
			t.Errorf("a %s snapshot was indexed", what)
		}
	}
}

func TestKeyIndexFormat(t *testing.T) {
	const stored = "ca978112ca1bbdca" + "0000000000000007" + "0000000000003020" + "00000100"
	index := must(datadir.ParseKeyIndex(must(hex.DecodeString(stored))(t)))(t)
	if k := index.Find([]byte("a")); k.Revision != 7 || k.Offset != 0x3020 || k.Size != 256 {
		t.Errorf("got %+v", k)
	}
}
