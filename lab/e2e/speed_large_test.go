package e2e

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

const (
	bulkObjects = 100_000
	bulkBatch   = 1000
)

// largeSettings raises etcd's quota, and keeps the control plane from loading the bulk objects.
// They are PodTemplates because only the two controllers that watch every resource list those.
const largeSettings = `cd /etc/kubernetes/manifests
sed -i 's/^\( *- \)etcd$/&\n\1--quota-backend-bytes=8589934592/' etcd.yaml
grep -q quota-backend-bytes etcd.yaml
sed -i 's/^\( *- \)kube-apiserver$/&\n\1--watch-cache-sizes=podtemplates#0/' kube-apiserver.yaml
grep -q watch-cache-sizes kube-apiserver.yaml
sed -i 's/--controllers=.*/&,-garbage-collector-controller,-resourcequota-controller/' kube-controller-manager.yaml
grep -q garbage-collector kube-controller-manager.yaml`

// largeBaseline holds the baselines for the large db.
type largeBaseline struct{ floor, localCopy, sshCopy float64 }

// useLargeLab provides a running cluster with the large db, and its baselines.
func (s *speedRun) useLargeLab() {
	s.useLab()
	if s.large == nil {
		s.logMeasurement("load the large db: %.1f s", timed(s.loadLargeDB))
		s.large = new(largeBaseline)
		s.large.localCopy, s.large.sshCopy = s.timeCopies()
		s.removeLeftovers()
		s.large.floor = s.floor()
	}
	s.awaitControlPlane()
	s.checkBulkObjects()
}

// loadLargeDB stops the control plane, makes the members' data equal by a restore, and appends the
// same objects to each db. Sent through raft, they would also stay in each member's memory and WAL.
func (s *speedRun) loadLargeDB() {
	s.must(s.restoreFromSurvivor(largeSettings))
	planes := s.lab.ControlPlanes()
	s.must(inParallel(planes, func(m machine.Machine) error {
		return appendBulkObjects(state.Site().Root(m)+memberDB, bulkObjects)
	}))
	db, err := os.Stat(state.Site().Root(planes[0]) + memberDB)
	s.must(err)
	s.report.addSection("### The large db\n\nIt has %.2f GB, with %d PodTemplates and a short WAL. For all contenders, etcd's quota is 8 GiB, "+
		"PodTemplates have no watch cache, and the garbage collector and the resource quota controller are off.", float64(db.Size())/1e9, bulkObjects)
}

// appendBulkObjects adds objects to the db of a stopped member, one revision each, in the format
// of etcd's server/storage/mvcc/kvstore_txn.go. count must be a multiple of bulkBatch.
func appendBulkObjects(path string, count int) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true, NoGrowSync: true})
	if err != nil {
		return err
	}
	random := rand.NewChaCha8([32]byte{}) // all members must get the same bytes
	for first := 0; first < count && err == nil; first += bulkBatch {
		err = db.Update(func(tx *bbolt.Tx) error {
			keys := tx.Bucket(schema.Key.Name())
			last, _ := keys.Cursor().Last()
			revision := mvcc.Revision{Main: mvcc.BytesToRev(last).Main}
			for i := range bulkBatch {
				revision.Main++
				record, err := bulkRecord(first+i, revision.Main, random)
				if err != nil {
					return err
				}
				if err := keys.Put(mvcc.RevToBytes(revision, mvcc.NewRevBytes()), record); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return errors.Join(err, db.Sync(), db.Close())
}

// bulkRecord returns etcd's record of a PodTemplate of 20 kB that compresses about 4:1.
func bulkRecord(n int, revision int64, random *rand.ChaCha8) ([]byte, error) {
	text, noise := make([]byte, 0, 20_000), make([]byte, 21)
	for len(text) < 19_700 {
		_, _ = random.Read(noise) // never fails
		text = append(text, "\n- enabled: true\n  provider: settings.example.com\n  checksum: "...)
		text = base64.StdEncoding.AppendEncode(text, noise)
	}
	object := corev1.PodTemplate{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("bulk-%06d", n), CreationTimestamp: metav1.Unix(1_700_000_000, 0),
			UID: types.UID(fmt.Sprintf("00000000-0000-4000-8000-%012d", n))},
		Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{
			{Name: "web", Image: build.WebImage(), Env: []corev1.EnvVar{{Name: "SETTINGS", Value: string(text)}}},
		}}},
	}
	raw, err := object.Marshal()
	if err != nil {
		return nil, err
	}
	envelope, err := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "v1", Kind: "PodTemplate"}, Raw: raw}).Marshal()
	if err != nil {
		return nil, err
	}
	return proto.Marshal(&mvccpb.KeyValue{Key: []byte("/registry/podtemplates/default/" + object.Name),
		Value: append([]byte("k8s\x00"), envelope...), CreateRevision: revision, ModRevision: revision, Version: 1})
}

// checkBulkObjects fails unless the API has all the large db's objects.
func (b *bench) checkBulkObjects() {
	var list struct {
		Metadata struct{ RemainingItemCount int }
		Items    []struct{}
	}
	b.until("the PodTemplates", func() error {
		return b.api(http.MethodGet, "/api/v1/namespaces/default/podtemplates?limit=1", nil, &list)
	})
	if n := len(list.Items) + list.Metadata.RemainingItemCount; n != bulkObjects {
		b.Fatalf("the cluster has %d PodTemplates, want %d", n, bulkObjects)
	}
}
