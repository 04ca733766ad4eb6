package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/integration"
)

const managedObjects = `
- /api/v1/namespaces: {metadata: {name: production}}
- /api/v1/namespaces/production/secrets: {metadata: {name: db}, stringData: {password: hunter2}}
- /api/v1/namespaces/production/configmaps: {metadata: {name: settings}, data: {mode: old}}
- /api/v1/namespaces/production/services: {metadata: {name: web}, spec: {ports: [{port: 80}]}}
- /apis/apps/v1/namespaces/production/deployments:
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: web, envFrom: [{secretRef: {name: db}}]}]}
- /apis/apiextensions.k8s.io/v1/customresourcedefinitions:
    metadata: {name: orders.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: orders, kind: Order}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
- /apis/example.com/v1/namespaces/production/orders: {apiVersion: example.com/v1, kind: Order, metadata: {name: first}, spec: {item: tea}}
`

// TestIntegrationManagedLostObjects loses a namespace, and restores it from a backup and from the API
// server's history.
func TestIntegrationManagedLostObjects(t *testing.T) {
	t.Parallel()
	s := newManagedFixture(t)
	s.server.Controllers(t, "namespace,garbagecollector,deployment")
	s.post(managedObjects)
	s.wantOutput(exit.OK, "backup --prove", "the API at "+s.server.URL, "up to L3", "No API server has loaded")
	s.wantOutput(exit.OK, "vault prove --programs "+filepath.Dir(apiserver.Program(t)), "up to L4", "served by Kubernetes v1.", "!Only decoded")
	s.wantOutput(exit.Error, "vault get --snapshot "+s.at("snapshot.db"), "has no etcd snapshot", "salvor backup export")

	const settings = "/api/v1/namespaces/production/configmaps/settings"
	deleteNamespace := func() {
		s.send(http.MethodPatch, settings, fields{"data": fields{"mode": "new"}})
		s.send(http.MethodDelete, "/api/v1/namespaces/production", nil)
		s.waitForField("/api/v1/namespaces/production", "metadata name", absent)
	}
	wantRestored := func(mode string) {
		t.Helper()
		s.wantField(settings, "data mode", mode)
		s.wantField("/api/v1/namespaces/production/secrets/db", "data password", "aHVudGVyMg==")
		s.wantField("/apis/example.com/v1/namespaces/production/orders/first", "spec item", "tea")
		s.waitForField("/apis/apps/v1/namespaces/production/replicasets", "items", "web-")
	}
	deleteNamespace()
	s.wantOutput(exit.Findings, "snapshot diff vault:newest live --no-routine", "production/settings", "!cluster-admin")
	s.wantOutput(exit.OK, "undelete --source vault:newest --all-in production --yes --at "+time.Now().Format(time.RFC3339))
	wantRestored("old")

	deleteNamespace()
	s.wantOutput(exit.OK, "undelete", "production/settings", "production/first", "provider's audit log")
	s.wantOutput(exit.OK, "undelete --all-in production --yes")
	wantRestored("new")

	deleteNamespace()
	s.guideShell(map[string]string{"shop": "production"}).Run(t, "managed-namespace-deleted")
}

func TestIntegrationManagedBackupWithLimitedCredentials(t *testing.T) {
	t.Parallel()
	s := newManagedFixture(t)
	s.post(managedObjects + `
- /api/v1/namespaces/production/serviceaccounts: {metadata: {name: reader}}
- /apis/rbac.authorization.k8s.io/v1/clusterroles:
    metadata: {name: reader}
    rules: [{apiGroups: [""], resources: [namespaces, configmaps], verbs: [get, list]}]
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    metadata: {name: reader}
    roleRef: {kind: ClusterRole, name: reader}
    subjects: [{kind: ServiceAccount, namespace: production, name: reader}]
`)
	s.wantOutput(exit.OK, "backup")
	s.wantOutput(exit.OK, "drill --programs "+filepath.Dir(apiserver.Program(t)), "API server ready", "Objects read")
	var issued struct{ Status struct{ Token string } }
	_, err := s.api.Do(t.Context(), http.MethodPost, "/api/v1/namespaces/production/serviceaccounts/reader/token", fields{}, &issued)
	check(t, err)
	// client-go caches a plugin's token for the whole process, so each token needs another plugin.
	useToken := func(token string) {
		other := s.server.PluginKubeconfig(t)
		check(t, os.WriteFile(filepath.Join(filepath.Dir(other), "token"), []byte(token), 0o600))
		check(t, os.Rename(other, s.kubeconfig))
	}

	useToken("expired")
	s.wantOutput(exit.Error, "backup", "status 401", "log in again")
	if all, _ := filepath.Glob(s.at("vault/backups/*")); len(all) != 1 {
		t.Errorf("the vault has %q, want only the first backup", all)
	}

	useToken(issued.Status.Token)
	s.wantOutput(exit.Findings, "backup", "MISSING", "secrets is forbidden", "orders.example.com", "!configmaps")
	r := runInProcess(t, "browse", "-c", s.at("salvor.yaml"), "vault:newest", "--", integration.Program(t, "kubectl"), "get", "secrets", "-A", "--cache-dir", t.TempDir())
	if want := "secrets could not be read from the cluster"; r.code == 0 || !strings.Contains(r.err, want) {
		t.Errorf("browse: got %+v, want an error with %q", r, want)
	}
	useToken(apiserver.AdminToken)
	s.send(http.MethodDelete, "/api/v1/namespaces/production/configmaps/settings", nil)
	s.wantOutput(exit.Findings, "snapshot diff vault:newest live", "is incomplete", "production/settings", "!production/db")
}
