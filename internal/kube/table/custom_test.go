package table

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

const certificate = `{"metadata":{"name":"certificates.example.org"},"spec":{"versions":[
	{"name":"v1alpha1"},
	{"name":"v1","additionalPrinterColumns":[
		{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type==\"Ready\")].status"},
		{"name":"Replicas","type":"integer","jsonPath":".spec.replicas","description":"How many.","priority":1},
		{"name":"Share","type":"number","jsonPath":".spec.share"},
		{"name":"Paused","type":"boolean","jsonPath":".spec.paused"},
		{"name":"Hosts","type":"string","jsonPath":".spec.hosts"},
		{"name":"Renewed","type":"date","jsonPath":".status.renewed"}]},
	{"name":"v2","additionalPrinterColumns":[{"name":"A","type":"string","jsonPath":".spec.a"},{"name":"B","type":"string","jsonPath":".spec["},{"name":"C","type":"string","jsonPath":".spec.c"}]}]}}`

func TestCustomResources(t *testing.T) {
	full := &unstructured.Unstructured{}
	if err := full.UnmarshalJSON([]byte(`{"apiVersion":"example.org/v1","kind":"Certificate","metadata":{"name":"full","creationTimestamp":"2026-03-01T11:00:00Z"},
		"spec":{"replicas":3,"share":2,"paused":false,"hosts":["a","b"],"a":"x"},
		"status":{"renewed":"2026-02-28T12:00:00Z","conditions":[{"type":"Issuing","status":"False"},{"type":"Ready","status":"True"}]}}`)); err != nil {
		t.Fatal(err)
	}
	wrong := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.org/v1", "kind": "Certificate", "metadata": map[string]any{"name": "wrong"},
		"spec": map[string]any{"replicas": "three", "paused": "no"}, "status": map[string]any{"renewed": "yesterday"}}}
	for _, tt := range []struct {
		version string
		columns []string
		rows    [][]any
	}{
		{"v1", []string{"Name", "Ready", "Replicas", "Share", "Paused", "Hosts", "Renewed"}, [][]any{
			{"full", "True", int64(3), float64(2), false, `["a","b"]`, "24h"},
			{"wrong", nil, nil, nil, nil, nil, "<invalid>"},
		}},
		{"v1alpha1", []string{"Name", "Age"}, [][]any{{"full", "60m"}, {"wrong", nil}}},
		{"v2", []string{"Name", "A"}, [][]any{{"full", "x"}, {"wrong", nil}}},
	} {
		k, err := Custom([]byte(certificate), tt.version)
		if err != nil {
			t.Fatal(err)
		}
		got := k.Of([]runtime.Object{full, wrong}, Options{Now: noon()})
		var columns []string
		for _, c := range got.ColumnDefinitions {
			columns = append(columns, c.Name)
		}
		if diff := cmp.Diff(tt.columns, columns) + cmp.Diff(tt.rows, rows(got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.version, diff)
		}
	}
	if _, err := Custom([]byte(certificate), "v3"); err == nil || err.Error() != `CRD "certificates.example.org" has no version "v3"` {
		t.Errorf("unknown version: got %v, want an error that names it", err)
	}
}

// CRDs are stored as v1beta1, in which columns shared by all versions are at the top of the spec.
func TestColumnsOfStoredCRD(t *testing.T) {
	k, err := Custom([]byte(`{"spec":{"additionalPrinterColumns":[{"name":"Since","type":"date","JSONPath":".metadata.creationTimestamp"}],"versions":[{"name":"v1"}]}}`), "v1")
	if err != nil {
		t.Fatal(err)
	}
	o := &unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{"name": "x", "creationTimestamp": noon().Add(-time.Hour).Format(time.RFC3339)}}}
	b, err := json.Marshal(rows(k.Of([]runtime.Object{o}, Options{Now: noon()})))
	if err != nil || string(b) != `[["x","60m"]]` {
		t.Errorf("got %s, %v; want x with age 60m", b, err)
	}
}
