package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/test/apiserver"
)

func TestIntegrationManagedStatus(t *testing.T) {
	t.Parallel()
	s := newManagedFixture(t)
	want := func(code int, line string, phrases ...string) {
		t.Helper()
		s.wantScreen(code, line, append(phrases, "!etcd", "!member", "!quorum", "!SSH", "!Shipped log", "!Certificates", "!Hosts")...)
	}
	useToken := func(token string) {
		check(t, os.WriteFile(filepath.Join(filepath.Dir(s.kubeconfig), "token"), []byte(token), 0o600))
		// client-go caches a plugin's token for the whole process, by the plugin's arguments.
		text, err := os.ReadFile(s.kubeconfig)
		check(t, err)
		check(t, os.WriteFile(s.kubeconfig, append(text[:len(text)-len("]}}}]\n")], ", again]}}}]\n"...), 0o600))
	}
	want(exit.Findings, "status", "✗ Health no node is ready")
	s.cloudNode("a", "True", "us-west-2a", "i-0")
	s.appendConfig("applications: [{name: web, kind: command, namespace: default, selector: app=web, command: ['true']}]")
	want(exit.OK, "diagnose --verbose", "healthy", "1 of 1")
	want(exit.Findings, "status", "no backup of this cluster")
	s.salvor(exit.OK, "backup", "--prove")
	want(exit.OK, "status", "is safe", "The API is ready", "proven", "!Agent", "none yet; needs a directory with kube-apiserver")
	want(exit.Error, "drill", "--programs", "!control plane host")
	s.appendConfig("drill: {programs: " + filepath.Dir(apiserver.Program(t)) + "}")
	want(exit.OK, "status", "none yet", "!kube-apiserver")
	deprecated := "✓ No API"
	if s.server.Version.Minor() < 25 { // the backup has listed them
		deprecated = "podsecuritypolicies is in use"
	}
	want(exit.OK, "audit --fail-on fail", "✓ Current health", "✓ The newest backup has all resources", "✓ Every PVC", deprecated)
	want(exit.OK, "runbook", s.server.URL, "salvor workloads nodes release", "!salvor recover", "!salvor cluster power")
	want(exit.OK, "nodes", "a ready", "!local")
	want(exit.Verdict, "apps", "app=web")

	s.post(`- /api/v1/namespaces/default/serviceaccounts: {metadata: {name: limited}}
- /apis/rbac.authorization.k8s.io/v1/clusterroles: {metadata: {name: limited}, rules: [{apiGroups: [""], resources: [namespaces], verbs: [get, list]},
    {apiGroups: [apps, rbac.authorization.k8s.io, admissionregistration.k8s.io, coordination.k8s.io, apiextensions.k8s.io, storage.k8s.io], resources: ["*"], verbs: [get, list]}]}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings: {metadata: {name: limited}, roleRef: {kind: ClusterRole, name: limited}, subjects: [{kind: ServiceAccount, namespace: default, name: limited}]}`)
	var token fields
	_, err := s.api.Do(t.Context(), http.MethodPost, "/api/v1/namespaces/default/serviceaccounts/limited/token", fields{}, &token)
	check(t, err)
	limited := s.api.WithToken(edit.Text(token, "status", "token"))
	defer limited.Close()
	s.eventually(func() error { _, err := limited.SystemUID(t.Context()); return err })
	useToken(edit.Text(token, "status", "token"))
	want(exit.Unseen, "diagnose", "nodes is forbidden")
	want(exit.Findings, "status", "not known to be safe")
	want(exit.Findings, "audit", "? Current health", "? PVC backups")
	want(exit.Error, "nodes -o json", "nodes is forbidden", `!"nodes":`)
	want(exit.Unseen, "volumes", "unknown: persistentvolumeclaims, persistentvolumes", "!Volumes: 0", "!secrets")

	// Evictions can be suspended and resumed without access to volumes.
	s.post(`- /apis/rbac.authorization.k8s.io/v1/clusterroles: {metadata: {name: evictions}, rules: [{apiGroups: [""], resources: [nodes, pods, configmaps], verbs: ["*"]},
    {apiGroups: [admissionregistration.k8s.io], resources: ["*"], verbs: ["*"]}]}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings: {metadata: {name: evictions}, roleRef: {kind: ClusterRole, name: evictions}, subjects: [{kind: ServiceAccount, namespace: default, name: limited}]}`)
	s.eventually(func() error { _, err := limited.List(t.Context(), "/api/v1/nodes"); return err })
	if s.server.Version != apiserver.V1_23 {
		want(exit.OK, "nodes hold --yes")
		want(exit.OK, "quarantine show", "evictions", "volumes were not checked")
		want(exit.OK, "quarantine lift evictions --yes")
		s.wantField("/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/"+quarantine.Evictions.Name(), "kind", absent)
	}
	s.send(http.MethodPatch, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/evictions", fields{"metadata": fields{"labels": fields{inventory.QuarantineLabel: "storage"}}})
	want(exit.Error, "quarantine lift all --yes", "persistentvolumes")

	useToken("expired")
	want(exit.Findings, "status", "not known to be safe", "credentials", "proven")
	want(exit.Error, "apps", "cannot use the API", "401")
	check(t, os.Remove(s.at("salvor.yaml")))
	want(exit.Unseen, "diagnose --context prod --kubeconfig "+s.kubeconfig, "credentials for prod do not work")
	want(exit.Error, "diagnose --context other --kubeconfig "+s.kubeconfig, "other")
	want(exit.Usage, "diagnose --save --kubeconfig "+s.kubeconfig, "salvor setup init")
}

func TestIntegrationManagedClusterReplaced(t *testing.T) {
	t.Parallel()
	s := newManagedFixture(t)
	s.post(managedObjects)
	backup := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(s.salvor(exit.OK, "backup", "--prove"))
	cfg, err := config.Load(s.at("salvor.yaml"))
	check(t, err)
	cfg.Identity.KubeSystemUID = s.field("/api/v1/namespaces/kube-system", "metadata uid")
	recreated, m := apiserver.Start(t), *cfg.Managed
	s.api, m.Server, m.Kubeconfig = recreated.Client(t), recreated.URL, recreated.PluginKubeconfig(t)
	check(t, config.Update(s.at("salvor.yaml"), cfg.WithManaged(m)))

	s.wantScreen(exit.Findings, "backup") // it must not make the new cluster the expected one
	s.wantScreen(exit.Findings, "diagnose", "serves a different cluster", backup, "salvor explain managed-cluster-replaced", "!etcd")
	s.wantScreen(exit.Findings, "status", "serves a different cluster")
	s.wantScreen(exit.OK, "undelete --all-in production --yes --source vault:"+backup+" --kubeconfig "+m.Kubeconfig)
	s.wantField("/apis/example.com/v1/namespaces/production/orders/first", "spec item", "tea")
	s.wantScreen(exit.OK, "backup --new-cluster")

	// An agent's salvor.yaml still has the old UID.
	check(t, config.SaveIdentity(s.at("salvor.yaml"), cfg.Identity))
	s.wantScreen(exit.OK, "diagnose", "The API is ready")
	check(t, os.Rename(s.at("vault"), s.at("unmounted")))
	s.wantScreen(exit.OK, "diagnose --verbose", "The API is ready", "vault")
}
