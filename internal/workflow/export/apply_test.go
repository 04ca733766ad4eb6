package export

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/salvor-project/salvor/internal/workflow/objects"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/apiserver"
)

// Exported objects can be created unchanged on another cluster, in the order of the parts.
func TestIntegrationExportCanBeApplied(t *testing.T) {
	w := objectstest.New(t)
	s, err := objects.Open(t.Context(), w.Snapshot(), w.Options())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	dir := filepath.Join(t.TempDir(), "x")
	if _, err := To(t.Context(), s, dir, Options{}); err != nil {
		t.Fatal(err)
	}
	c := apiserver.Start(t).Client(t)
	for _, step := range []struct{ file, path string }{
		{"cluster/namespaces/shop.yaml", "/api/v1/namespaces"},
		{"cluster/clusterroles.rbac.authorization.k8s.io/system%3Aview%3Aall.yaml", "/apis/rbac.authorization.k8s.io/v1/clusterroles"},
		{"definitions/widgets.example.com.yaml", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"},
		{"namespaces/shop/configmaps/settings.yaml", "/api/v1/namespaces/shop/configmaps"},
		{"namespaces/shop/services/web.yaml", "/api/v1/namespaces/shop/services"},
	} {
		b, err := os.ReadFile(filepath.Join(dir, step.file))
		if err != nil {
			t.Fatal(err)
		}
		if b, err = yaml.YAMLToJSON(b); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Do(t.Context(), http.MethodPost, step.path+"?fieldValidation=Strict", json.RawMessage(b), nil); err != nil {
			t.Errorf("%s: %v", step.file, err)
		}
	}
	var settings corev1.ConfigMap
	if _, err := c.Do(t.Context(), http.MethodGet, "/api/v1/namespaces/shop/configmaps/settings", nil, &settings); err != nil || settings.Data["mode"] != "new" {
		t.Errorf("%v: %v", err, settings.Data)
	}
}
