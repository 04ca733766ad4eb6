package deletions

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

// This test reads the audit log of a real API server.
func TestIntegrationAuditedByAnAPIServer(t *testing.T) {
	root := t.TempDir()
	log, policy, manifests := filepath.Join(root, "audit.log"), filepath.Join(root, "policy.yaml"), filepath.Join(root, "etc/kubernetes/manifests")
	for path, text := range map[string]string{
		policy: "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]\n",
		filepath.Join(manifests, "kube-apiserver.yaml"): `apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver, namespace: kube-system}
spec: {containers: [{name: kube-apiserver, command: [kube-apiserver, --audit-log-path=/audit.log], volumeMounts: [{name: v, mountPath: /audit.log}]}], volumes: [{name: v, hostPath: {path: /audit.log}}]}
`,
	} {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := apiserver.Start(t, "--audit-log-path="+log, "--audit-policy-file="+policy).Client(t)
	const maps = "/api/v1/namespaces/default/configmaps"
	made, _, err := c.Create(t.Context(), maps, map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "a"}}, client.WriteOptions{Manager: "test"})
	if err != nil {
		t.Fatal(err)
	}
	m, _ := made["metadata"].(map[string]any)
	uid, _ := m["uid"].(string)
	version, _ := m["resourceVersion"].(string)
	begun := time.Now().Add(-time.Second)
	if err := c.Delete(t.Context(), maps+"/a", uid, version); err != nil {
		t.Fatal(err)
	}
	for last := range wait.Attempts() {
		r, err := Audited(root, begun.Add(-time.Minute), true)
		if err != nil {
			t.Fatal(err)
		}
		wasCreated := false
		for _, q := range r.List {
			if q.User == "admin" && q.Program == "salvor" && q.Resource == "configmaps" && q.Namespace == "default" && q.Name == "a" && q.Group == "" {
				if wasCreated && !q.Writes {
					return
				}
				wasCreated = q.Writes
			}
		}
		if last {
			t.Fatalf("the creation and the deletion are not in the log: %+v", r)
		}
	}
}
