package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// FuzzTables checks that any object, however damaged, gets a complete row without a panic.
func FuzzTables(f *testing.F) {
	for _, o := range testObjects(f) {
		f.Add(o)
	}
	certificates, err := Custom([]byte(certificate), "v1")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		o := &unstructured.Unstructured{}
		if o.UnmarshalJSON(b) != nil || o.IsList() {
			return
		}
		k := o.GroupVersionKind()
		for _, kind := range []Kind{For(schema.GroupKind{Group: k.Group, Kind: k.Kind}), certificates} {
			if table := kind.Of([]runtime.Object{o}, Options{Now: noon()}); len(table.Rows) != 1 || len(table.Rows[0].Cells) < len(table.ColumnDefinitions) {
				t.Errorf("%s: %d columns, %+v", k, len(table.ColumnDefinitions), table.Rows)
			}
		}
	})
}

// testObjects returns the objects in testdata as JSON.
func testObjects(t testing.TB) [][]byte {
	t.Helper()
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no test objects: %v", err)
	}
	var out [][]byte
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for in := yaml.NewDecoder(bytes.NewReader(b)); ; {
			var o map[string]any
			if err := in.Decode(&o); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			b, err := json.Marshal(o)
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			out = append(out, b)
		}
	}
	return out
}
