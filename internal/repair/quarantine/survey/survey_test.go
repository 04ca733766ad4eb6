package survey

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// writeDB creates an etcd db in which some keys have the same value.
func writeDB(t *testing.T, value string, names ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		if _, err := tx.CreateBucket([]byte("meta")); err != nil {
			return err
		}
		keys, err := tx.CreateBucket([]byte("key"))
		if err != nil {
			return err
		}
		for i, name := range names {
			revision := int64(2 + i)
			kv, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(name), Value: []byte(value), CreateRevision: revision, ModRevision: revision, Version: 1})
			main := append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_')
			if err := errors.Join(err, keys.Put(binary.BigEndian.AppendUint64(main, 0), kv)); err != nil {
				return err
			}
		}
		return nil
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSurveyFindsTheEtcdPrefix(t *testing.T) {
	const system, namespace = "/namespaces/kube-system", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system"}}`
	for _, c := range []struct {
		keys              []string
		free, hasObstacle bool
		prefix            kube.Prefix
	}{
		{keys: []string{"/registry" + system}},
		{keys: []string{"/service/postgres/leader"}},
		{keys: []string{"/kubernetes.io" + system}, prefix: "/kubernetes.io/"},
		{keys: []string{"/registry/prod.example.com" + system}, prefix: "/registry/prod.example.com/"},
		{keys: []string{"/registry" + system, "/prod" + system}, hasObstacle: true},
		{keys: []string{"/registry" + system, "/prod" + system}, free: true},
	} {
		p, err := Run(t.Context(), Question{DB: writeDB(t, namespace, c.keys...), Present: quarantine.Present{NoQuarantine: c.free}}, false)
		if err != nil || p.Prefix != c.prefix || p.Obstacle.IsZero() == c.hasObstacle {
			t.Errorf("got the prefix %q, the obstacle %q and %v; want %+v", p.Prefix, p.Obstacle, err, c)
		}
	}
}

func TestDroppedEditsMakeTheQuarantineIncomplete(t *testing.T) {
	volume := edit.Ref{Resource: "persistentvolumes", Name: "data"}
	p := quarantine.Proposal{Holds: true, Edits: []edit.Edit{
		{Op: edit.Change, Object: volume},
		{Op: edit.Change, Object: edit.Ref{Resource: "persistentvolumes", Name: "other"}},
	}}
	if err := dropFailingEdits(t.Context(), &p, writeDB(t, "damaged", volume.Key())); err != nil {
		t.Fatal(err)
	}
	// Holds stays set: the remaining edits still have to be lifted.
	if !p.Holds || len(p.Edits) != 1 || len(p.Warnings) != 1 || !p.Incomplete {
		t.Errorf("got %+v", p)
	}
}
