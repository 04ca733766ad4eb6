package gather

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationManagedDiagnose(t *testing.T) {
	t.Parallel()
	server := apiserver.Start(t)
	api := server.Client(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	post := func(path, body string, out any) {
		t.Helper()
		_, err := api.Do(t.Context(), http.MethodPost, path, json.RawMessage(body), out)
		must(err)
	}
	// withToken returns a cluster whose plugin prints the token, or fails if it is empty.
	withToken := func(token string) cluster.Managed {
		m := cluster.Managed{Server: server.URL, Kubeconfig: server.PluginKubeconfig(t)}
		file := filepath.Join(filepath.Dir(m.Kubeconfig), "token")
		must(os.Remove(file))
		if token != "" {
			must(os.WriteFile(file, []byte(token), 0o600))
		}
		return m
	}
	w := &workflow.Workflow{Timeout: time.Minute}
	want := func(m cluster.Managed, scenario diagnose.Scenario, code rules.Code, summary string) (d diagnose.Diagnosis) {
		t.Helper()
		wait.Until(t, "the diagnosis", func() error {
			d = Diagnose(t.Context(), w, &rpc.Fleet{Config: cluster.Config{Cluster: "prod"}.WithManaged(m)}).Diagnosis
			if cause, _ := rules.RootCause(d.Alarms()); d.Scenario != scenario || cause.Code != code || !strings.Contains(d.Summary.String(), summary) {
				return fmt.Errorf("got %s, %q, %q; want %s, %q, %q", d.Scenario, cause.Code, d.Summary, scenario, code, summary)
			}
			return nil
		})
		t.Log(d.Summary)
		return d
	}
	admin := withToken(apiserver.AdminToken)
	if d := want(admin, diagnose.Healthy, "", "0 of 0"); !d.Judged(rules.NodesDown) || len(d.Findings) > 0 {
		t.Errorf("got findings %v and unjudged %v, want none", d.Findings, d.Unjudged)
	}
	want(withToken("expired"), diagnose.Unreachable, rules.ManagedCredentials, "401")
	want(withToken(""), diagnose.Unreachable, rules.ManagedCredentials, "getting credentials")

	closed := withToken(apiserver.AdminToken)
	closed.Server = fmt.Sprintf("https://127.0.0.1:%d", ports.Free(t))
	want(closed, diagnose.Unreachable, rules.ManagedCredentials, "now points to")
	text, err := os.ReadFile(closed.Kubeconfig)
	must(err)
	must(os.WriteFile(closed.Kubeconfig, []byte(strings.ReplaceAll(string(text), server.URL, closed.Server)), 0o600))
	if want(closed, diagnose.Unreachable, rules.ManagedUnreachable, "refused").Judged(rules.NodesDown) {
		t.Error("the nodes count as checked although the API is unreachable")
	}

	var token struct{ Status struct{ Token string } }
	post("/api/v1/namespaces/kube-system/serviceaccounts", `{"metadata": {"name": "unprivileged"}}`, nil)
	post("/api/v1/namespaces/kube-system/serviceaccounts/unprivileged/token", `{}`, &token)
	if want(withToken(token.Status.Token), diagnose.Unreachable, "", "nodes is forbidden").Judged(rules.NodesDown) {
		t.Error("the nodes count as checked although they are forbidden")
	}

	post("/api/v1/nodes", `{"metadata": {"name": "a"}}`, nil)
	want(admin, diagnose.Healthy, rules.NodesNotReady, "0 of 1")
	post("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", `{"metadata": {"name": "policy"}, "webhooks": [{"name": "a.example.com",
		"clientConfig": {"service": {"namespace": "default", "name": "gone"}}, "sideEffects": "None", "admissionReviewVersions": ["v1"],
		"rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["pods"]}]}]}`, nil)
	want(admin, diagnose.Healthy, rules.HookBackendDown, "The API is ready")

	// Authentication in etcd locks the API server out.
	for _, call := range [][2]string{{"user/add", `{"name": "root", "password": "x"}`}, {"user/grant", `{"user": "root", "role": "root"}`}, {"enable", `{}`}} {
		res, err := http.Post(server.Etcd+"/v3/auth/"+call[0], "application/json", strings.NewReader(call[1]))
		must(err)
		must(res.Body.Close())
	}
	w.Timeout = 5 * time.Second
	want(admin, diagnose.Degraded, rules.ManagedNotReady, "failed checks: etcd")
}
