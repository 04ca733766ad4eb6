package cluster_test

import (
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func contentOf(t *testing.T, kvs ...*mvccpb.KeyValue) cluster.Content {
	t.Helper()
	h := cluster.NewContentHasher()
	for _, kv := range kvs {
		if err := h.Add(kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version); err != nil {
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
		c := contentOf(t, v...)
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
	if got, want := contentOf(t, &mvccpb.KeyValue{ModRevision: 5}, &mvccpb.KeyValue{Key: []byte("a")}), contentOf(t, &mvccpb.KeyValue{Key: []byte("a")}); got != want {
		t.Errorf("with the empty key %+v, without %+v", got, want)
	}
	h := cluster.NewContentHasher()
	for i, k := range []string{"b", "b", "a"} {
		if err := h.Add([]byte(k), nil, 0, 0, 0); (err == nil) != (i == 0) {
			t.Errorf("key %d, %q: got error %v, want only the first key accepted", i, k, err)
		}
	}
}
