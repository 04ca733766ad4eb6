package content_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/content"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

func sum(t *testing.T, kvs ...*mvccpb.KeyValue) cluster.Content {
	t.Helper()
	h := content.NewHasher()
	for _, kv := range kvs {
		if err := h.Add(kv); err != nil {
			t.Fatal(err)
		}
	}
	return h.Sum(9)
}

// TestEveryFieldAffectsTheHash changes one field at a time.
func TestEveryFieldAffectsTheHash(t *testing.T) {
	seen := map[string]bool{}
	variants := [][]*mvccpb.KeyValue{
		nil,
		{{Key: []byte("a"), Value: []byte("b"), CreateRevision: 1, ModRevision: 2, Version: 3}},
		{{Key: []byte("ab"), CreateRevision: 1, ModRevision: 2, Version: 3}},
		{{Key: []byte("a"), Value: []byte("b"), CreateRevision: 2, ModRevision: 2, Version: 3}},
		{{Key: []byte("a"), Value: []byte("b"), CreateRevision: 1, ModRevision: 3, Version: 3}},
		{{Key: []byte("a"), Value: []byte("b"), CreateRevision: 1, ModRevision: 2, Version: 4}},
		{{Key: []byte("a")}, {Key: []byte("b")}},
	}
	for i, v := range variants {
		c := sum(t, v...)
		if c.Keys != int64(len(v)) || c.Revision != 9 {
			t.Errorf("variant %d: got %+v, want %d keys at revision 9", i, c, len(v))
		}
		seen[c.SHA256] = true
	}
	if len(seen) != len(variants) {
		t.Errorf("got %d distinct hashes, want %d", len(seen), len(variants))
	}
}

// TestKeyOrderAndEmptyKey checks that keys must be ascending and that the empty key is ignored.
func TestKeyOrderAndEmptyKey(t *testing.T) {
	if got, want := sum(t, &mvccpb.KeyValue{ModRevision: 5}, &mvccpb.KeyValue{Key: []byte("a")}), sum(t, &mvccpb.KeyValue{Key: []byte("a")}); got != want {
		t.Errorf("with the empty key %+v, without %+v", got, want)
	}
	h := content.NewHasher()
	for i, k := range []string{"b", "b", "a"} {
		if err := h.Add(&mvccpb.KeyValue{Key: []byte(k)}); (err == nil) != (i == 0) {
			t.Errorf("key %d, %q: got error %v, want only the first key accepted", i, k, err)
		}
	}
}
