package recreate

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationTry dry-runs objects that cannot be recreated unchanged, on a real API server.
func TestIntegrationTry(t *testing.T) {
	c := apiserver.Start(t).Client(t)
	make := func(group, resource, written string) Object {
		t.Helper()
		o := parseObject(t, group, written)
		o.Version, o.Resource = strings.TrimPrefix(edit.Text(o.Body, "apiVersion"), group+"/"), resource
		if _, _, err := c.Create(t.Context(), o.Collection(), o.Body, client.WriteOptions{Manager: "people"}); err != nil {
			t.Fatal(err)
		}
		return o
	}
	make("", "services", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"thief","namespace":"default"},"spec":{"type":"NodePort","clusterIP":"10.96.5.5","ports":[{"port":80,"nodePort":30555}]}}`)
	definition := make("apiextensions.k8s.io", "customresourcedefinitions", `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"widgets.example.com"},"spec":{"group":"example.com","scope":"Namespaced",
		"names":{"plural":"widgets","singular":"widget","kind":"Widget","listKind":"WidgetList"},"versions":[{"name":"v2","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`)
	for last := range wait.Attempts() {
		if all, err := c.Served(t.Context(), "/apis/example.com/v2"); err == nil && len(all) > 0 {
			break
		}
		if last {
			t.Fatalf("%s is not served", definition)
		}
	}
	for name, x := range map[string]struct {
		group, version, resource, text string
		why                            Why
		note, detail                   string
		check                          func(Tried) bool
	}{
		"addresses are taken": {"", "v1", "services", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"web","namespace":"default"},"spec":{"type":"NodePort","clusterIP":"10.96.5.5","clusterIPs":["10.96.5.5"],"ports":[{"port":80,"nodePort":30555}]}}`,
			"", "gets a new spec.clusterIP", "", func(t Tried) bool {
				return edit.Get(t.Body, "spec", "clusterIP") == nil && edit.Get(t.Body, "spec", "clusterIPs") == nil && edit.Get(edit.List(t.Body, "spec", "ports")[0], "nodePort") == nil
			}},
		"an old version of a CRD": {"example.com", "v1", "widgets", `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w","namespace":"default"}}`,
			"", "", "", func(t Tried) bool { return t.Version == "v2" && t.Body["apiVersion"] == "example.com/v2" }},
		"an old version of Kubernetes": {"policy", "v1beta1", "poddisruptionbudgets", `{"apiVersion":"policy/v1beta1","kind":"PodDisruptionBudget","metadata":{"name":"p","namespace":"default"}}`,
			"", "", "", func(t Tried) bool { return t.Version == "v1" && t.Body["apiVersion"] == "policy/v1" }},
		"a kind that is not served": {"policy", "v1beta1", "relics", `{"apiVersion":"policy/v1beta1","kind":"Relic","metadata":{"name":"p"}}`, WhyNotServed, "", "policy/v1", nil},
		"only the health check port is taken": {"", "v1", "services", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"lb","namespace":"default"},"spec":{"type":"LoadBalancer","externalTrafficPolicy":"Local","healthCheckNodePort":30555,"ports":[{"port":80,"nodePort":30556}]}}`,
			"", "gets a new spec.healthCheckNodePort", "", func(t Tried) bool { return len(allocations(t.Body)) == 1 }},
		"the cluster has no IPv6": {"", "v1", "services", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"lb","namespace":"default"},"spec":{"type":"LoadBalancer","externalTrafficPolicy":"Local","ipFamilyPolicy":"PreferDualStack","ipFamilies":["IPv4","IPv6"],"clusterIP":"10.96.5.6","clusterIPs":["10.96.5.6","fd00::6"],"ports":[{"port":80}]}}`,
			"", "gets a new spec.", "", nil},
		"a namespace that is gone": {"", "v1", "configmaps", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","namespace":"nowhere"}}`, WhyRefused, "", "namespace nowhere does not exist", nil},
		"an owner that is gone": {"", "v1", "configmaps", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","namespace":"default","ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"gone","uid":"u"}]}}`,
			"", "its owner Deployment/gone, which is gone", "", nil},
		"managed by Argo CD": {"", "v1", "configmaps", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","namespace":"default","annotations":{"argocd.argoproj.io/tracking-id":"app:x"}}}`,
			"", "is managed by Argo CD (app:x)", "", nil},
		"invalid object": {"", "v1", "configmaps", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"Upper","namespace":"default"}}`, WhyRefused, "", "lowercase", nil},
	} {
		if x.group == "policy" && apiserver.Selected(t).Minor() < 25 {
			continue // policy/v1beta1 is still served
		}
		o := parseObject(t, x.group, x.text)
		o.Version, o.Resource = x.version, x.resource
		a, err := NewAPI(c).Try(t.Context(), Question{Objects: []Object{o}, Coming: []worklist.Ref{o.Ref}, Conflict: Skip, Manager: "test"})
		if err != nil || len(a.Tried) != 1 {
			t.Errorf("%s: %+v, %v", name, a, err)
			continue
		}
		got, notes := a.Tried[0], ""
		for _, n := range got.Notes {
			notes += n.String() + "\n"
		}
		if got.Why != x.why || !strings.Contains(got.Detail, x.detail) || !strings.Contains(notes, x.note) || x.check != nil && !x.check(got) {
			t.Errorf("%s: got %+v, want reason %q, detail %q and note %q\n%s", name, got, x.why, x.detail, x.note, notes)
		}
		if _, there, err := c.Object(t.Context(), got.Path()); err != nil || there {
			t.Errorf("%s: the dry run created the object: %v, %v", name, there, err)
		}
	}
}
