package command

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/workflow/objects"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

// Identical objects compare equal, whatever their source and encoding.
func TestSourcesOfTheSameObjects(t *testing.T) {
	w := objectstest.New(t)
	w.Backup()
	file := w.Open(t.Context(), w.Snapshot(), w.Options())
	compared := func(name string, served bool) (objectdiff.Summary, map[string]objectdiff.Kind) {
		t.Helper()
		changes := map[string]objectdiff.Kind{}
		sum, err := objectdiff.Compare(t.Context(), objects.Stream(file, "", served), objects.Stream(w.Open(t.Context(), name, w.Options()), "", served), func(c objectdiff.Change) error {
			changes[c.Key] = c.Kind
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return sum, changes
	}
	for _, name := range []string{"vault:newest", "live", w.DataDir()} {
		if sum, changes := compared(name, false); !sum.Equal() || sum.Same < 10 {
			t.Errorf("%s: %+v, %v", name, sum, changes)
		}
	}
	const settings, web = "/registry/configmaps/shop/settings", "/registry/deployments/shop/web"
	sum, changes := compared("velero:"+tarballOf(t, file, settings, web), true)
	if sum.Same != 2 || changes[settings] != "" || changes["/registry/namespaces/shop"] != objectdiff.Deleted {
		t.Errorf("Velero: %+v, %v", sum, changes)
	}
}

// tarballOf writes objects as Velero does.
func tarballOf(t *testing.T, s *objects.Source, keys ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup.tar.gz")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	z := gzip.NewWriter(f)
	w := tar.NewWriter(z)
	for _, key := range keys {
		o, ok, err := s.Get(t.Context(), key)
		if err != nil || !ok {
			t.Fatalf("%s: %t, %v", key, ok, err)
		}
		b, err := o.JSON()
		if err != nil {
			t.Fatal(err)
		}
		resource := o.Resource
		if o.Group != "" {
			resource += "." + o.Group
		}
		h := &tar.Header{Name: "resources/" + resource + "/namespaces/" + o.Namespace + "/" + o.Name + ".json", Mode: 0o644, Size: int64(len(b))}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Close(), z.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}
