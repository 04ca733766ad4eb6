package quarantine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/kube/edit"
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

func TestSurveyWarnsOfAnotherEtcdPrefix(t *testing.T) {
	for _, c := range []struct {
		key         string
		free, warns bool
	}{
		{"/kubernetes.io/namespaces/kube-system", false, true},
		{"/kubernetes.io/namespaces/kube-system", true, false},
		{"/service/postgres/leader", false, false},
	} {
		p, err := Survey(t.Context(), Question{DB: writeDB(t, "{}", c.key), Present: Present{NoQuarantine: c.free}}, false)
		if err != nil {
			t.Fatal(err)
		}
		warns := len(p.Warnings) > 0
		if warns != c.warns || warns && !strings.Contains(p.Warnings[0].String(), "--etcd-prefix=/kubernetes.io,") {
			t.Errorf("%+v: got %v", c, p.Warnings)
		}
	}
}

func TestSurveyWarnsOfAPrefixBesideOrBelowTheRegistry(t *testing.T) {
	const system, namespace = "/namespaces/kube-system", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system"}}`
	for want, keys := range map[string][]string{
		"also has Kubernetes data under --etcd-prefix=/prod.":    {"/registry" + system, "/prod" + system},
		"stored under --etcd-prefix=/registry/prod.example.com,": {"/registry/prod.example.com" + system},
	} {
		p, err := Survey(t.Context(), Question{DB: writeDB(t, namespace, keys...)}, false)
		if err != nil || !strings.Contains(fmt.Sprint(p.Warnings), want) || p.Holds && !p.Incomplete {
			t.Errorf("%v: got %+v, %v; want the warning %q", keys, p, err, want)
		}
	}
}

func TestDroppedEditsMakeTheQuarantineIncomplete(t *testing.T) {
	volume := edit.Ref{Resource: "persistentvolumes", Name: "data"}
	p := Proposal{Holds: true, Edits: []edit.Edit{
		{Op: edit.Change, Object: volume},
		{Op: edit.Change, Object: edit.Ref{Resource: "persistentvolumes", Name: "other"}},
	}}
	if err := p.dropFailingEdits(t.Context(), writeDB(t, "damaged", volume.Key())); err != nil {
		t.Fatal(err)
	}
	// Holds stays set: the remaining edits still have to be lifted.
	if !p.Holds || len(p.Edits) != 1 || len(p.Warnings) != 1 || !p.Incomplete {
		t.Errorf("got %+v", p)
	}
}
