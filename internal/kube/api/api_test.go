package api

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1beta1 "k8s.io/api/policy/v1beta1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/kube"
)

// TestBuiltinResources compares the table of stored resources with Kubernetes' published discovery
// data.
func TestBuiltinResources(t *testing.T) {
	groups, err := PublishedDiscovery()
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, g := range groups {
		for _, v := range g.Versions {
			for _, r := range v.Resources {
				if !slices.Contains(r.Verbs, "list") || r.Resource == "componentstatuses" {
					continue
				}
				n++
				got, ok := kube.ResourceAt(kube.ResourcePath(g.Name, r.Resource))
				if !ok || got.Name != r.Resource || got.Kind != r.ResponseKind.Kind || got.Namespaced != (r.Scope == "Namespaced") || got.Group != g.Name && g.Name != "events.k8s.io" {
					t.Errorf("%s of %s is %+v, %v", r.Resource, g.Name, got, ok)
				}
			}
		}
	}
	if n < 50 {
		t.Errorf("got %d resources, want at least 50", n)
	}
	for path, want := range map[string]bool{"example.com/widgets": true, "ranges": false, "masterleases": false, "foo/bar": false} {
		if _, ok := kube.ResourceAt(path); ok != want {
			t.Errorf("ResourceAt(%s): got ok = %v, want %v", path, ok, want)
		}
	}
}

// TestStoredCRDIsConverted checks that a CRD stored as v1beta1 is returned as v1.
func TestStoredCRDIsConverted(t *testing.T) {
	stored := `{"kind":"CustomResourceDefinition","apiVersion":"apiextensions.k8s.io/v1beta1","metadata":{"name":"w.e.com"},
"spec":{"group":"e.com","version":"v1","names":{"plural":"w","kind":"W"},"scope":"Namespaced","validation":{"openAPIV3Schema":{"type":"object"}},
"versions":[{"name":"v1","served":true,"storage":true},{"name":"v0","served":false,"storage":false}],"additionalPrinterColumns":[{"name":"A","type":"string","JSONPath":".a"}],
"conversion":{"strategy":"Webhook","webhookClientConfig":{"url":"https://x"},"conversionReviewVersions":["v1"]},"preserveUnknownFields":false}}`
	version := func(name, served string) string {
		return `{"name":"` + name + `","served":` + served + `,"storage":` + served + `,"schema":{"openAPIV3Schema":{"type":"object"}},"additionalPrinterColumns":[{"name":"A","type":"string","jsonPath":".a"}]}`
	}
	want := `{"kind":"CustomResourceDefinition","apiVersion":"apiextensions.k8s.io/v1","metadata":{"name":"w.e.com","resourceVersion":"7"},
"spec":{"group":"e.com","names":{"plural":"w","kind":"W"},"scope":"Namespaced","versions":[` + version("v1", "true") + `,` + version("v0", "false") + `],
"conversion":{"strategy":"Webhook","webhook":{"clientConfig":{"url":"https://x"},"conversionReviewVersions":["v1"]}}}}`
	obj, err := Decode([]byte(stored), 7)
	if err != nil {
		t.Fatal(err)
	}
	b, err := JSON(obj)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(decoded(t, want), decoded(t, string(b))); d != "" {
		t.Error(d)
	}
}

func decoded(t *testing.T, text string) (out map[string]any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestConvert(t *testing.T) {
	event := &corev1.Event{Message: "m", Count: 3, InvolvedObject: corev1.ObjectReference{Name: "web"}}
	budget := &policyv1beta1.PodDisruptionBudget{}
	scaler := &autoscalingv2.HorizontalPodAutoscaler{Spec: autoscalingv2.HorizontalPodAutoscalerSpec{Metrics: []autoscalingv2.MetricSpec{{Type: "Resource"}}}}
	for _, c := range []struct {
		from runtime.Object
		is   schema.GroupVersion
		to   schema.GroupVersionKind
		want bool
	}{
		{&appsv1.Deployment{}, appsv1.SchemeGroupVersion, appsv1.SchemeGroupVersion.WithKind("Deployment"), true},
		{budget, policyv1beta1.SchemeGroupVersion, schema.GroupVersionKind{Group: "policy", Version: "v1", Kind: "PodDisruptionBudget"}, true},
		{scaler, autoscalingv2.SchemeGroupVersion, autoscalingv1.SchemeGroupVersion.WithKind("HorizontalPodAutoscaler"), false},
		{event, corev1.SchemeGroupVersion, eventsv1.SchemeGroupVersion.WithKind("Event"), true},
	} {
		c.from.GetObjectKind().SetGroupVersionKind(c.is.WithKind(c.to.Kind))
		got, ok := Convert(c.from, c.to)
		if ok != c.want || ok && got.GetObjectKind().GroupVersionKind() != c.to || !ok && got != c.from {
			t.Errorf("%s to %s: got %v and a %T, want %v", c.is, c.to, ok, got, c.want)
		}
	}
	got, _ := Convert(event, eventsv1.SchemeGroupVersion.WithKind("Event"))
	if e, ok := got.(*eventsv1.Event); !ok || e.Note != "m" || e.DeprecatedCount != 3 || e.Regarding.Name != "web" {
		t.Errorf("got %+v, want the converted Event", got)
	}
	if now, ok := ToPreferredVersion(budget).(interface{ GetName() string }); !ok || ToPreferredVersion(budget).GetObjectKind().GroupVersionKind().Version != "v1" {
		t.Errorf("got %T, want a v1 PodDisruptionBudget", now)
	}
}

func TestDecodeErrors(t *testing.T) {
	for value, want := range map[string]string{
		"": "JSON", "{}": "lacks kind", "k8s\x00": "does not support", "k8s\x00\xff": "envelope", `{"kind":"Pod","apiVersion":"v1","spec":3}`: "Pod",
		"k8s\x00\x0a\x0f\x0a\x04x/v1\x12\x07Strange": "does not support kind Strange in x/v1",
	} {
		if _, err := Decode([]byte(value), 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", value, err, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("k8s\x00\x0a\x0f\x0a\x02v1\x12\x09ConfigMap\x12\x02\x0a\x00"))
	f.Add([]byte(`{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"x"}}`))
	f.Add([]byte(`{"apiVersion":"apiextensions.k8s.io/v1beta1","kind":"CustomResourceDefinition","spec":{"versions":[{"name":"v1"}],"additionalPrinterColumns":[{}],"conversion":{}}}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		obj, err := Decode(value, 5)
		if err != nil {
			return
		}
		if _, err := JSON(obj); err != nil {
			t.Errorf("%q decodes but cannot be encoded: %v", value, err)
		}
		ToPreferredVersion(obj)
	})
}
