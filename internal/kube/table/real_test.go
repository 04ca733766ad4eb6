package table

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/test/apiserver"
)

// A real API server is the reference. This compares the whole table of every resource in every
// version that it serves.
func TestIntegrationTablesOfRealServer(t *testing.T) {
	s := newServer(t)
	for _, file := range []string{"core", "workloads", "cluster"} {
		s.create(filepath.Join("testdata", file+".yaml"))
	}
	resources, err := s.resources()
	if err != nil {
		t.Fatal(err)
	}
	if len(resources) < 80 {
		t.Errorf("only %d resources are served", len(resources))
	}
	for _, r := range resources {
		switch r.path("") {
		case "/apis/autoscaling/v1/horizontalpodautoscalers": // this version reorders the metrics
			continue
		case "/api/v1/componentstatuses": // listing them makes the server probe whatever listens on the scheduler's port
			continue
		}
		t.Run(r.group+"/"+r.version+"/"+r.resource, func(t *testing.T) { s.compare(t, r) })
	}
}

func (s *server) compare(t *testing.T, r served) {
	b, err := s.Raw(t.Context(), r.path(""), "application/json")
	if err != nil {
		t.Fatal(err)
	}
	list := &unstructured.UnstructuredList{}
	if err := runtime.DecodeInto(unstructured.UnstructuredJSONScheme, b, list); err != nil {
		t.Fatal(err)
	}
	if len(list.Items) == 0 {
		t.Error("no object to compare")
	}
	kind := For(schema.GroupKind{Group: r.group, Kind: r.kind})
	if r.group == "example.org" {
		definition, err := s.Raw(t.Context(), "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+r.resource+"."+r.group, "application/json")
		if err != nil {
			t.Fatal(err)
		}
		if kind, err = Custom(definition, r.version); err != nil {
			t.Fatal(err)
		}
	}
	want, got := s.both(t, r, kind, list)
	if diff := cmp.Diff(want, got, apiserver.RewordedDescriptions()); diff != "" {
		t.Errorf("(-API server +ours):\n%s", diff)
	}
}

// both returns the server's table and ours, for the same revision and at a time when no age changes
// in between.
func (s *server) both(t *testing.T, r served, k Kind, list *unstructured.UnstructuredList) (want, got any) {
	t.Helper()
	path := r.path("")
	if list.GetResourceVersion() != "" {
		path += "?resourceVersionMatch=Exact&resourceVersion=" + list.GetResourceVersion()
	}
	for range 50 {
		before := ours(t, k, list)
		b, err := s.Raw(t.Context(), path, "application/json;as=Table;v=v1;g=meta.k8s.io")
		if err != nil {
			t.Fatal(err)
		}
		if got = ours(t, k, list); !cmp.Equal(before, got) {
			continue
		}
		if err := json.Unmarshal(b, &want); err != nil {
			t.Fatal(err)
		}
		return want, got
	}
	t.Fatal("the ages changed during every attempt")
	return nil, nil
}

// ours returns our table for the current time, as decoded JSON.
func ours(t *testing.T, k Kind, list *unstructured.UnstructuredList) (got any) {
	t.Helper()
	var objects []runtime.Object
	for i := range list.Items {
		objects = append(objects, &list.Items[i])
	}
	table := k.Of(objects, Options{Now: time.Now()})
	table.ResourceVersion = list.GetResourceVersion()
	b, err := json.Marshal(table)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &got); err != nil {
		t.Fatal(err)
	}
	return got
}
