package objects_test

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/workflow/objects"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

// testsStarted is earlier than every backup that the tests make.
var testsStarted = time.Now().Add(-time.Second)

// all lists the objects of the test cluster.
var all = []string{
	"apiextensions.k8s.io/v1beta1 customresourcedefinitions /widgets.example.com CustomResourceDefinition",
	"rbac.authorization.k8s.io/v1 clusterroles /system:view:all ClusterRole",
	"/v1 configmaps shop/settings ConfigMap",
	"apps/v1 deployments shop/web Deployment",
	"example.com/v1 widgets shop/gear Widget",
	"coordination.k8s.io/v1 leases kube-node-lease/n1 Lease",
	"/v1 nodes /n1 Node",
	"/v1 namespaces /kube-system Namespace",
	"/v1 namespaces /shop Namespace",
	"/v1 pods shop/web-1 Pod",
	"/v1 secrets shop/password Secret",
	"/v1 secrets shop/plain Secret",
	"/ secrets shop/sealed Secret",
	"/v1 services shop/web Service",
}

// Every kind of source yields the same objects.
func TestSources(t *testing.T) {
	w := objectstest.New(t)
	dir, aside := w.DataDir(), w.Aside() // a snapshot makes etcd write its db
	w.Backup()
	snapshot := w.Snapshot()
	for name, source := range map[string]string{
		"snapshot": snapshot, "data dir": dir, "moved aside": aside, "backup": "vault:newest", "live": "live", "Velero": "velero:" + tarball(t, w.Open(t.Context(), snapshot, w.Options())),
	} {
		t.Run(name, func(t *testing.T) {
			o, remarks := w.Options(), ""
			o.Remark = func(line i18n.Text) { remarks += line.String() }
			s := w.Open(t.Context(), source, o)
			if strings.Contains(remarks, "WAL entries that were not in the db yet") != (source == dir || source == aside) {
				t.Errorf("got remarks %q, want one about the WAL only for a data dir", remarks)
			}
			suite(t, s, w, name == "Velero")
		})
	}
}

func suite(t *testing.T, s *objects.Source, w *objectstest.World, velero bool) {
	want := all
	if velero { // Velero gets only what the API server can read, in the preferred version
		want = nil
		for _, line := range all {
			if !strings.Contains(line, "sealed") {
				want = append(want, strings.Replace(line, "v1beta1", "v1", 1))
			}
		}
	}
	var got []string
	last := ""
	err := s.Each(t.Context(), "", func(o objects.Object) error {
		got = append(got, fmt.Sprintf("%s/%s %s %s/%s %s", o.Group, o.Version, o.Resource, o.Namespace, o.Name, o.Kind))
		if o.Key <= last {
			t.Errorf("%s comes after %s", o.Key, last)
		}
		last = o.Key
		return nil
	})
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
	settings := get(t, s, "/registry/configmaps/shop/settings")
	if data, _ := settings["data"].(map[string]any); data["mode"] != "new" {
		t.Errorf("settings: %v", settings)
	}
	about, _ := settings["metadata"].(map[string]any)
	if settings["apiVersion"] != "v1" || settings["kind"] != "ConfigMap" || about["resourceVersion"] != fmt.Sprint(w.Before+1) || about["creationTimestamp"] != "2026-03-03T05:06:07Z" {
		t.Errorf("settings: %v", settings)
	}
	password := get(t, s, "/registry/secrets/shop/password")
	if data, _ := password["data"].(map[string]any); data["word"] != "b3BlbiBzZXNhbWU=" {
		t.Errorf("the encrypted secret: %v", password)
	}
	if _, found, err := s.Get(t.Context(), "/registry/pods/shop/gone"); found || err != nil {
		t.Errorf("a deleted pod: %v, %v", found, err)
	}
	if _, found, err := s.Get(t.Context(), "/registry/pods/shop/web"); found || err != nil {
		t.Errorf("a prefix of a name: %v, %v", found, err)
	}
	m := s.Info()
	if !velero && m.Revision != w.Newest || m.What == "" || m.At.IsZero() || m.Estimated && !m.At.Equal(objectstest.Renewed()) || !m.Estimated && m.At.Before(testsStarted) {
		t.Errorf("unexpected source info %+v", m)
	}
	stop := errors.New("stop")
	if err := s.Each(t.Context(), "/registry/pods/", func(objects.Object) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("got %v, want the visitor's error", err)
	}
}

func get(t *testing.T, s *objects.Source, key string) map[string]any {
	t.Helper()
	o, found, err := s.Get(t.Context(), key)
	if err != nil || !found {
		t.Fatalf("get %s: %v, %v", key, found, err)
	}
	m, err := o.Map()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// tarball writes a Velero backup of a source, both with and without version directories.
func tarball(t *testing.T, s *objects.Source) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup.tar.gz")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	z := gzip.NewWriter(f)
	w := tar.NewWriter(z)
	add := func(name string, b []byte) {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(b)), Typeflag: tar.TypeReg, ModTime: time.Now()}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	add("metadata/version", []byte("1.1.0"))
	err = s.Each(t.Context(), "", func(o objects.Object) error {
		b, err := o.JSON()
		if err != nil { // an API server cannot read it either
			return nil
		}
		below := "cluster/"
		if o.Namespace != "" {
			below = "namespaces/" + o.Namespace + "/"
		}
		resource := strings.TrimSuffix("resources/"+o.Resource+"."+o.Group, ".")
		add(resource+"/v0/"+below+o.Name+".json", []byte(`{"apiVersion":"old/v0","kind":"Old","metadata":{}}`))
		add(resource+"/v1-preferredversion/"+below+o.Name+".json", b)
		if o.Resource != "configmaps" { // the version directories alone must be enough
			add(resource+"/"+below+o.Name+".json", b)
		}
		return nil
	})
	if err = errors.Join(err, w.Close(), z.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestOlderRevision(t *testing.T) {
	w := objectstest.New(t)
	o := w.Options()
	o.Revision = w.Before
	for _, source := range []string{w.Snapshot(), w.DataDir(), "live"} {
		s := w.Open(t.Context(), source, o)
		settings := get(t, s, "/registry/configmaps/shop/settings")
		if data, _ := settings["data"].(map[string]any); data["mode"] != "old" {
			t.Errorf("%s: settings: %v", source, settings)
		}
		get(t, s, "/registry/pods/shop/gone")
		if m := s.Info(); m.Revision != w.Before || !m.Estimated {
			t.Errorf("%s: %+v", source, m)
		}
	}
	if _, err := w.Client.Compact(t.Context(), w.Newest); err != nil {
		t.Fatal(err)
	}
	if _, err := objects.Open(t.Context(), "live", o); err == nil || !strings.Contains(err.Error(), "compacted") {
		t.Errorf("a compacted revision: %v", err)
	}
}

func TestEncryptionKeysForFile(t *testing.T) {
	w := objectstest.New(t)
	file := w.Snapshot()
	s := w.Open(t.Context(), file, objects.Options{})
	o, _, err := s.Get(t.Context(), "/registry/secrets/shop/password")
	if err != nil || o.Unreadable == nil || o.Stored != nil || o.Name != "password" || o.Kind != "Secret" {
		t.Errorf("without a key: %+v, %v", o, err)
	}
	if _, err := o.JSON(); err == nil {
		t.Error("JSON of an unreadable object succeeded, want an error")
	}
	get(t, w.Open(t.Context(), file, objects.Options{EncryptionConfig: w.Keys}), "/registry/secrets/shop/password")
	if _, err := objects.Open(t.Context(), file, objects.Options{EncryptionConfig: file}); err == nil {
		t.Error("a snapshot was accepted as an encryption configuration")
	}
}

func TestInvalidSources(t *testing.T) {
	w := objectstest.New(t)
	text := filepath.Join(t.TempDir(), "notes.txt")
	if err := os.WriteFile(text, []byte("no db"), 0o600); err != nil {
		t.Fatal(err)
	}
	for source, want := range map[string]string{
		filepath.Join(t.TempDir(), "absent"): "a source is", t.TempDir(): "no etcd snapshot and no data dir", text: "text file", "velero:" + text: "tarball",
		w.Config.Members[0].DataDir: "live", "vault:newest": "no vault is configured",
	} {
		if _, err := objects.Open(t.Context(), source, w.Options()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", source, err, want)
		}
	}
	if _, err := objects.Open(t.Context(), "absent", objects.Options{}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("absent: %v", err)
	}
	if _, err := objects.Open(t.Context(), "live", objects.Options{}); err == nil {
		t.Error("opened live without a configuration, want an error")
	}
}

// If etcd starts on the files of an open source, it is not blocked, and the source does not return
// data that etcd has overwritten.
func TestEtcdStartsOnOpenSource(t *testing.T) {
	w := objectstest.New(t)
	file := w.Snapshot()
	s := w.Open(t.Context(), file, w.Options())
	get(t, s, "/registry/configmaps/shop/settings")
	db, err := bolt.Open(file, 0o600, &bolt.Options{Timeout: 5 * time.Second})
	if err != nil {
		t.Fatalf("the source holds the lock: %v", err)
	}
	defer db.Close()
	if err := db.Update(func(tx *bolt.Tx) error { return tx.Bucket([]byte("meta")).Put([]byte("x"), []byte("y")) }); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Get(t.Context(), "/registry/configmaps/shop/settings"); !errors.Is(err, datadir.ErrConcurrentWrite) {
		t.Errorf("after a commit: got %v, want ErrCommits", err)
	}
}
