package table

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func rows(t *metav1.Table) [][]any {
	out := [][]any{}
	for _, r := range t.Rows {
		out = append(out, r.Cells)
	}
	return out
}

// An object that cannot be decrypted or has an unknown type must not hide the others.
func TestObjectsThatCannotBeRead(t *testing.T) {
	meta := metav1.ObjectMeta{Name: "keys", Namespace: "shop", CreationTimestamp: ago(48 * time.Hour)}
	odd := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"name": "odd"}, "data": "no map"}}
	good := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"name": "good"}, "type": "Opaque", "data": map[string]any{"a": "YQ=="}}}
	got := For(schema.GroupKind{Kind: "Secret"}).Of([]runtime.Object{
		&corev1.Secret{ObjectMeta: meta, Type: "kubernetes.io/tls", Data: map[string][]byte{"tls.crt": nil, "tls.key": nil}},
		&metav1.PartialObjectMetadata{ObjectMeta: meta}, odd, good,
	}, Options{Now: noon()})
	want := [][]any{
		{"keys", "kubernetes.io/tls", int64(2), "2d"},
		{"keys", "<unknown>", "<unknown>", "2d"},
		{"odd", "<unknown>", "<unknown>", "<unknown>"},
		{"good", "Opaque", int64(1), "<unknown>"},
	}
	if diff := cmp.Diff(want, rows(got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestKindWithoutColumns(t *testing.T) {
	o := &corev1.LimitRange{ObjectMeta: metav1.ObjectMeta{Name: "small", CreationTimestamp: ago(0)}}
	for _, k := range []schema.GroupKind{{Kind: "LimitRange"}, {Group: "nobody.knows", Kind: "It"}} {
		got := For(k).Of([]runtime.Object{o}, Options{Now: noon()})
		if diff := cmp.Diff([][]any{{"small", "2026-03-01T12:00:00Z"}}, rows(got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", k, diff)
		}
		if c := got.ColumnDefinitions; len(c) != 2 || c[1].Name != "Created At" || c[1].Type != "date" {
			t.Errorf("%s: columns: %+v", k, c)
		}
	}
}

func TestIncludeObject(t *testing.T) {
	o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "c"}, Data: map[string]string{"a": "b"}}
	carries := func(include metav1.IncludeObjectPolicy) runtime.Object {
		return For(schema.GroupKind{Kind: "ConfigMap"}).Of([]runtime.Object{o}, Options{Include: include}).Rows[0].Object.Object
	}
	partial := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{Kind: "PartialObjectMetadata", APIVersion: "meta.k8s.io/v1"}, ObjectMeta: o.ObjectMeta}
	for include, want := range map[metav1.IncludeObjectPolicy]runtime.Object{"": partial, metav1.IncludeMetadata: partial, metav1.IncludeObject: o, metav1.IncludeNone: nil} {
		if diff := cmp.Diff(want, carries(include)); diff != "" {
			t.Errorf("includeObject=%s (-want +got):\n%s", include, diff)
		}
	}
}

// An API server computes these on request and does not store them.
func TestComponentStatuses(t *testing.T) {
	status := func(name string, c ...corev1.ComponentCondition) runtime.Object {
		return &corev1.ComponentStatus{ObjectMeta: metav1.ObjectMeta{Name: name}, Conditions: c}
	}
	got := For(schema.GroupKind{Kind: "ComponentStatus"}).Of([]runtime.Object{
		status("etcd-0", corev1.ComponentCondition{Type: corev1.ComponentHealthy, Status: corev1.ConditionTrue, Message: "ok"}),
		status("scheduler", corev1.ComponentCondition{Type: corev1.ComponentHealthy, Status: corev1.ConditionFalse, Message: "refused", Error: "x"}),
		status("nobody"),
	}, Options{})
	want := [][]any{{"etcd-0", "Healthy", "ok", ""}, {"scheduler", "Unhealthy", "refused", "x"}, {"nobody", "Unknown", "", ""}}
	if diff := cmp.Diff(want, rows(got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
