package browse

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"
	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/workflow/objects"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

// Every resource is listed from a real API server and from a browsed snapshot of its etcd, at the same
// revision. The responses must be equal.
func TestIntegrationMatchesAPIServer(t *testing.T) {
	s := apiserver.Start(t)
	real := s.Client(t)
	fillAPI(t, real)
	file, revision := saveSnapshot(t, s.Etcd)
	source, err := objects.Open(t.Context(), file, objects.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	server, err := NewServer(t.Context(), source, "secret")
	if err != nil {
		t.Fatal(err)
	}
	server.now = time.Now()
	h := httptest.NewServer(server)
	defer h.Close()
	ours := testClient{t, h.URL, file}
	kinds := 0
	for _, root := range []string{"/api", "/apis"} {
		b, err := real.Raw(t.Context(), root, "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")
		if err != nil {
			t.Fatal(err)
		}
		groups, err := api.ReadDiscovery(b)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range collections(root, groups) {
			if strings.HasPrefix(path, "/apis/autoscaling/v1/") { // stored in v2, whose fields v1 lacks
				if d := ours.get(path, "application/json"); d.Code != http.StatusNotFound {
					t.Errorf("%s: %+v", path, d)
				}
				continue
			}
			kinds++
			exact := path + "?resourceVersionMatch=Exact&resourceVersion=" + revision
			for _, form := range []string{"application/json", tableFormat} {
				want, err := real.Raw(t.Context(), exact, form)
				if err != nil {
					t.Errorf("%s: %v", path, err)
					continue
				}
				got, err := io.ReadAll(ours.send(t.Context(), http.MethodGet, path, form, "").Body)
				if err != nil {
					t.Fatal(err)
				}
				if d := cmp.Diff(normalized(t, want), normalized(t, got), apiserver.RewordedDescriptions()); d != "" {
					t.Errorf("%s as %s (-API server +browse):\n%s", path, form[:min(len(form), 27)], d[:min(len(d), 3000)])
				}
			}
		}
	}
	if kinds < 40 {
		t.Errorf("only %d kinds were compared", kinds)
	}
}

// collections returns the paths of the listable resources that are stored in etcd.
func collections(root string, groups []apidiscoveryv2.APIGroupDiscovery) []string {
	var all []string
	for _, g := range groups {
		for _, v := range g.Versions {
			for _, r := range v.Resources {
				if strings.Contains(fmt.Sprint(r.Verbs), "list") && r.Resource != "componentstatuses" {
					all = append(all, strings.ReplaceAll(root+"/"+g.Name+"/"+v.Version+"/"+r.Resource, "//", "/"))
				}
			}
		}
	}
	return all
}

// normalized removes the parts of a response that depend on when it was requested.
func normalized(t *testing.T, b []byte) map[string]any {
	t.Helper()
	var list map[string]any
	if err := json.Unmarshal(b, &list); err != nil {
		t.Fatalf("%v: %s", err, b)
	}
	delete(list, "metadata")
	rows, _ := list["rows"].([]any)
	if len(rows) == 0 {
		delete(list, "rows") // the API server returns null or an empty list, depending on the kind
	}
	age := regexp.MustCompile(`^(\d+[dhms])+$`)
	for _, r := range rows {
		row, _ := r.(map[string]any)
		cells, _ := row["cells"].([]any)
		for i, c := range cells {
			if text, _ := c.(string); age.MatchString(text) {
				cells[i] = "some time"
			}
		}
		// The API server builds tables from its internal type, in which this annotation is a field.
		object, _ := row["object"].(map[string]any)
		about, _ := object["metadata"].(map[string]any)
		if notes, _ := about["annotations"].(map[string]any); notes["deprecated.daemonset.template.generation"] != nil {
			delete(about, "annotations")
		}
	}
	return list
}

// saveSnapshot saves a snapshot of an etcd, and returns its path and revision.
func saveSnapshot(t *testing.T, endpoint string) (file, revision string) {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r, err := c.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(t.TempDir(), "snapshot.db")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := objects.Open(t.Context(), file, objects.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	return file, url.QueryEscape(fmt.Sprint(s.Info().Revision))
}

// fillAPI creates an object of each common kind, in addition to those that the API server creates
// itself.
func fillAPI(t *testing.T, c *client.Client) {
	t.Helper()
	pod := `{"containers":[{"name":"web","image":"nginx:1","ports":[{"containerPort":80}],"resources":{"requests":{"cpu":"100m"}}}]}`
	template := `{"metadata":{"labels":{"app":"web"}},"spec":` + pod + `}`
	for _, o := range []struct{ path, body string }{
		{"/api/v1/namespaces", `{"metadata":{"name":"shop"}}`},
		{"/api/v1/nodes", `{"metadata":{"name":"n1","labels":{"node-role.kubernetes.io/control-plane":""}},"status":{"nodeInfo":{"kubeletVersion":"v1.36.3"},"conditions":[{"type":"Ready","status":"True"}]}}`},
		{"/api/v1/namespaces/shop/pods", `{"metadata":{"name":"web","labels":{"app":"web"}},"spec":` + pod + `}`},
		{"/api/v1/namespaces/shop/services", `{"metadata":{"name":"web"},"spec":{"selector":{"app":"web"},"ports":[{"port":80}]}}`},
		{"/api/v1/namespaces/shop/configmaps", `{"metadata":{"name":"settings"},"data":{"a":"b"},"binaryData":{"c":"/w=="}}`},
		{"/api/v1/namespaces/shop/secrets", `{"metadata":{"name":"word"},"stringData":{"a":"b"}}`},
		{"/api/v1/namespaces/shop/serviceaccounts", `{"metadata":{"name":"robot"}}`},
		{"/api/v1/namespaces/shop/persistentvolumeclaims", `{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"],"storageClassName":"fast","resources":{"requests":{"storage":"1Gi"}}}}`},
		{"/api/v1/persistentvolumes", `{"metadata":{"name":"disk"},"spec":{"accessModes":["ReadWriteOnce"],"capacity":{"storage":"1Gi"},"hostPath":{"path":"/data"}}}`},
		{"/api/v1/namespaces/shop/events", `{"metadata":{"name":"web.1"},"involvedObject":{"kind":"Pod","name":"web","namespace":"shop"},"reason":"Pulled","message":"done","type":"Normal","count":2,"firstTimestamp":"2026-01-02T03:04:05Z","lastTimestamp":"2026-01-02T03:05:05Z","source":{"component":"kubelet"}}`},
		{"/api/v1/namespaces/shop/resourcequotas", `{"metadata":{"name":"most"},"spec":{"hard":{"pods":"10"}}}`},
		{"/api/v1/namespaces/shop/limitranges", `{"metadata":{"name":"each"},"spec":{"limits":[{"type":"Container","max":{"cpu":"2"}}]}}`},
		{"/apis/apps/v1/namespaces/shop/deployments", `{"metadata":{"name":"web"},"spec":{"selector":{"matchLabels":{"app":"web"}},"template":` + template + `}}`},
		{"/apis/apps/v1/namespaces/shop/statefulsets", `{"metadata":{"name":"db"},"spec":{"serviceName":"db","volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}}],"selector":{"matchLabels":{"app":"web"}},"template":` + template + `}}`},
		{"/apis/apps/v1/namespaces/shop/daemonsets", `{"metadata":{"name":"logs"},"spec":{"selector":{"matchLabels":{"app":"web"}},"template":` + template + `}}`},
		{"/apis/batch/v1/namespaces/shop/cronjobs", `{"metadata":{"name":"night"},"spec":{"schedule":"0 3 * * *","jobTemplate":{"spec":{"template":{"spec":{"restartPolicy":"Never",` + pod[1:] + `}}}}}`},
		{"/apis/autoscaling/v1/namespaces/shop/horizontalpodautoscalers", `{"metadata":{"name":"web"},"spec":{"scaleTargetRef":{"kind":"Deployment","name":"web","apiVersion":"apps/v1"},"maxReplicas":3,"targetCPUUtilizationPercentage":50}}`},
		{"/apis/policy/v1/namespaces/shop/poddisruptionbudgets", `{"metadata":{"name":"web"},"spec":{"minAvailable":1,"selector":{"matchLabels":{"app":"web"}}}}`},
		{"/apis/networking.k8s.io/v1/namespaces/shop/ingresses", `{"metadata":{"name":"web"},"spec":{"rules":[{"host":"shop.example.com","http":{"paths":[{"path":"/","pathType":"Prefix","backend":{"service":{"name":"web","port":{"number":80}}}}]}}]}}`},
		{"/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies", `{"metadata":{"name":"none"},"spec":{"podSelector":{"matchLabels":{"app":"web"}},"policyTypes":["Ingress"]}}`},
		{"/apis/storage.k8s.io/v1/storageclasses", `{"metadata":{"name":"fast"},"provisioner":"example.com/disk"}`},
		{"/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings", `{"metadata":{"name":"robot"},"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"view"},"subjects":[{"kind":"ServiceAccount","name":"robot","namespace":"shop"}]}`},
		{"/apis/apiextensions.k8s.io/v1/customresourcedefinitions", `{"metadata":{"name":"widgets.example.com"},"spec":{"group":"example.com","scope":"Namespaced","names":{"plural":"widgets","kind":"Widget","shortNames":["wd"]},
"versions":[{"name":"v1","served":true,"storage":true,"additionalPrinterColumns":[{"name":"Size","type":"integer","jsonPath":".spec.size"},{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}],
"schema":{"openAPIV3Schema":{"type":"object","properties":{"spec":{"type":"object","properties":{"size":{"type":"integer"}}}}}}},
{"name":"v1beta1","served":true,"storage":false,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`},
		{"/apis/example.com/v1/namespaces/shop/widgets", `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"gear"},"spec":{"size":3}}`},
	} {
		for last := range wait.Attempts() {
			_, err := c.Do(t.Context(), http.MethodPost, o.path, json.RawMessage(o.body), nil)
			if err == nil {
				break
			}
			if !strings.Contains(o.path, "example.com/v1") || last { // the CRD may not be established yet
				t.Fatalf("%s: %v", o.path, err)
			}
		}
	}
}

// A backup is served with the discovery data of its own API server.
func TestIntegrationBackupIncludesDiscovery(t *testing.T) {
	running := apiserver.Start(t)
	w := objectstest.New(t)
	w.Config.Kubernetes.Nodes = []cluster.Node{{Host: "h", API: running.URL, Kubeconfig: running.Kubeconfig}}
	w.Backup()
	s := w.Open(t.Context(), "vault:newest", w.Options())
	for name, want := range map[string]string{api.VersionName: "gitVersion", api.CoreName: `"pods"`, api.GroupsName: `"deployments"`, api.OpenAPIName + "apis/apps/v1": "io.k8s.api.apps.v1.Deployment"} {
		if running.Version == apiserver.V1_23 && strings.HasPrefix(name, api.OpenAPIName) {
			continue
		}
		if b, err := s.Described(name); err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%s: %v, %d bytes", name, err, len(b))
		}
	}
	server, err := NewServer(t.Context(), s, "secret")
	if err != nil {
		t.Fatal(err)
	}
	h := httptest.NewServer(server)
	defer h.Close()
	c := testClient{t, h.URL, ""}
	if d := c.get("/api/v1/secrets", "application/json"); listed(d) != "password plain sealed" {
		t.Errorf("secrets: %+v", d)
	}
	if d := c.get("/apis/example.com/v1/widgets", "application/json"); listed(d) != "gear" {
		t.Errorf("widgets: %+v", d)
	}
	kept, err := running.Client(t).Raw(t.Context(), "/version", "application/json")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(c.send(t.Context(), http.MethodGet, "/version", "application/json", "").Body); err != nil || strings.TrimSpace(string(got)) != strings.TrimSpace(string(kept)) {
		t.Errorf("version %s, %v; want %s", got, err, kept)
	}
	packed, err := api.Describe(t.Context(), running.Client(t).Raw)
	if err != nil || len(packed) > 1<<20 {
		t.Errorf("%v, %d bytes in every backup", err, len(packed))
	}
	t.Logf("%d bytes in every backup", len(packed))
}
