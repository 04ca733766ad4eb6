package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/tell"
)

// TestIntegrationUndeleteWorks checks that restored objects can be used, or that the result says why not.
func TestIntegrationUndeleteWorks(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	for name, test := range map[string]func(*testing.T, apiFixture){
		"Helm release": undeleteHelmRelease, "missing dependency": undeleteWithMissingDependency,
		"only a kubeconfig": undeleteWithOnlyKubeconfig, "many objects": undeleteManyObjects,
	} {
		t.Run(name, func(t *testing.T) {
			s.TB = t
			test(t, s)
		})
	}
}

func helmProgram(t *testing.T) string {
	builder, err := build.New(tell.New(io.Discard))
	check(t, err)
	helm, err := builder.Helm(t.Context())
	if errors.Is(err, build.ErrNoMicromamba) {
		t.Skip(build.ErrNoMicromamba)
	}
	check(t, err)
	return helm
}

func undeleteHelmRelease(t *testing.T, s apiFixture) {
	helm := helmProgram(t) + " -n shop "
	s.shell(`mkdir -p chart/templates
echo '{apiVersion: v2, name: shop, version: 1.0.0}' >chart/Chart.yaml
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {mode: "{{.Values.mode}}"}' >chart/templates/a.yaml
printf 'apiVersion: networking.k8s.io/v1\nkind: IngressClass\nmetadata: {name: shop}\nspec: {controller: example.org/shop}' >chart/templates/b.yaml
printf 'apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: shop}\nroleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}' >chart/templates/c.yaml`)
	s.shell(helm + "install shop ./chart --create-namespace --set mode=old;" + helm + "uninstall shop")
	s.wantOutput(exit.OK, "undelete --all-in shop --yes", "IngressClass shop", "ClusterRoleBinding shop", "!helm rollback")
	const settings = "/api/v1/namespaces/shop/configmaps/settings"
	s.waitForField(settings, "metadata managedFields", "manager:salvor-") // resume and rollback depend on it
	s.shell(helm + "upgrade shop ./chart --set mode=new")
	s.wantField(settings, "data mode", "new")

	s.shell(helm + "uninstall shop --keep-history")
	s.wantOutput(exit.OK, "undelete cm/settings -n shop --yes", "helm rollback shop")
}

func undeleteWithMissingDependency(_ *testing.T, s apiFixture) {
	s.post(`- /apis/apps/v1/namespaces/default/deployments: {metadata: {name: web}, spec: {selector: {matchLabels: {a: b}},
    template: {metadata: {labels: {a: b}}, spec: {priorityClassName: lost, imagePullSecrets: [{name: pull}], containers: [{name: c, image: i}]}}}}`)
	s.send(http.MethodDelete, "/apis/apps/v1/namespaces/default/deployments/web", nil)
	const missing = "PriorityClass lost: Deployment default/web cannot start"
	s.wantOutput(exit.Findings, "undelete deploy/web --yes", missing, "refers to Secret default/pull", "Only partly done")
	s.wantOutput(exit.Findings, "undelete deploy/web --yes", missing)
	s.post(`- /apis/scheduling.k8s.io/v1/priorityclasses: {metadata: {name: lost}, value: 1}`)
	s.wantOutput(exit.OK, "undelete deploy/web --yes")
}

func undeleteWithOnlyKubeconfig(t *testing.T, s apiFixture) {
	const path = "/api/v1/namespaces/kube-public/configmaps/notice"
	s.post(`- /api/v1/namespaces/kube-public/configmaps: {metadata: {name: notice}, data: {a: b}}`)
	s.send(http.MethodDelete, path, nil)
	r := runInProcess(t, "undelete", "-n", "kube-public", "--kubeconfig", s.server.PluginKubeconfig(t), "--cases", s.at("cases"))
	_, next, found := strings.Cut(r.out, "Next: salvor ")
	if found {
		r = runInProcess(t, append(strings.Fields(next), "--yes", "--cases", s.at("cases"))...)
	}
	if !found || r.code != exit.OK {
		t.Fatalf("exit code %d: %s%s", r.code, r.out, r.err)
	}
	s.wantField(path, "data a", "b")
}

// undeleteManyObjects restores enough objects for several batches. The stored plan lists them all.
func undeleteManyObjects(t *testing.T, s apiFixture) {
	const count = 2100
	var archive bytes.Buffer
	zipped := gzip.NewWriter(&archive)
	files := tar.NewWriter(zipped)
	add := func(path, format string, args ...any) {
		text := fmt.Appendf(nil, format, args...)
		check(t, files.WriteHeader(&tar.Header{Name: "resources/" + path + ".json", Size: int64(len(text))}))
		_, err := files.Write(text)
		check(t, err)
	}
	for _, ns := range []string{"a", "b", "c"} {
		add("namespaces/cluster/"+ns, `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": %q}}`, ns)
		for i := range count {
			add(fmt.Sprint("configmaps/namespaces/", ns, "/", i), `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": %q, "name": "%d", "labels": {"odd": "%d"}}}`, ns, i, i%2)
		}
	}
	check(t, errors.Join(files.Close(), zipped.Close()))
	check(t, os.WriteFile(s.at("many.tar.gz"), archive.Bytes(), 0o600))
	dir := s.wantOutput(exit.OK, "undelete configmaps,statefulsets -n a,b -l odd=1 --yes --source velero:"+s.at("many.tar.gz"), "TO CREATE: 2102", "(1100) were not tested")
	if names, err := s.api.Names(t.Context(), "/api/v1/configmaps?labelSelector=odd"); err != nil || len(names) != count {
		t.Errorf("%d ConfigMaps exist, want %d: %v", len(names), count, err)
	}
	if stored, err := os.ReadFile(dir + "/plan.json"); err != nil || bytes.Count(stored, []byte(`"ConfigMap"`)) < count {
		t.Errorf("the stored plan does not list every object: %v", err)
	}
	s.send(http.MethodDelete, "/api/v1/namespaces/b/configmaps/7", nil)
	s.wantOutput(exit.Verdict, "verify "+dir)
}
