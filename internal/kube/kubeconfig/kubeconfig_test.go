package kubeconfig

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// write writes a kubeconfig whose current context is called name.
func write(t *testing.T, path, name, server string) {
	t.Helper()
	text := fmt.Sprintf(`current-context: %[1]s
contexts: [{name: %[1]s, context: {cluster: %[1]s, user: %[1]s}}]
clusters: [{name: %[1]s, cluster: {server: %[2]q}}]
users: [{name: %[1]s, user: {token: %[1]s-token}}]`, name, server)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestSelectedContextOutlivesTheEnvironment(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "a", "prod", "https://prod.invalid")
	write(t, "b", "staging", "https://staging.invalid")
	t.Setenv("KUBECONFIG", "missing::a:b")
	selected, server, err := Select("", "staging")
	if server != "https://staging.invalid" || err != nil {
		t.Fatalf("got server %q, %v; want that of staging", server, err)
	}
	if _, _, err := Select("a", "staging"); err == nil {
		t.Error("got no error for a context that is only in KUBECONFIG, want the named file alone to be read")
	}
	if current, _, err := Select("b", ""); current.Name != "staging" || err != nil {
		t.Errorf("got context %q, %v; want the name of the current one", current.Name, err)
	}
	if config, err := ForHost("b", ""); err != nil || config.Host != server {
		t.Errorf("ForHost: got %v, %v; want KUBECONFIG to be ignored", config, err)
	}

	t.Chdir(t.TempDir())
	t.Setenv("KUBECONFIG", "missing")
	if config, err := ForUser(selected, server); err != nil || config.BearerToken != "staging-token" {
		t.Errorf("got %v, %v; want the credentials of staging", config, err)
	}
	write(t, selected.Files[2], "staging", "https://other.invalid")
	if _, err := ForUser(selected, server); err == nil || !strings.Contains(err.Error(), "now points to https://other.invalid") {
		t.Errorf("got %v, want the changed server to be refused", err)
	}
}

func TestReadOpensNoOtherFile(t *testing.T) {
	got, err := Read("/etc/kubernetes/kubelet.conf", []byte(`contexts: [{name: only, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://api.invalid", certificate-authority: pki/missing.crt}}]
users: [{name: u, user: {client-certificate-data: UEVN, exec: {command: missing}}}]`))
	want := Access{Server: "https://api.invalid", CAFile: "/etc/kubernetes/pki/missing.crt", Client: []byte("PEM")}
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
}

func TestErrorsQuoteNoCredentials(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	for _, text := range []string{"users: [{name: u, user: {token: hunter2}}, {name: u, user: {}}]", "users: [{null: hunter2}]", "users: [{user: hunter2}]"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, host := ForHost(path, "")
		_, _, user := Select(path, "")
		if host == nil || user == nil || strings.Contains(host.Error()+user.Error(), "hunter2") {
			t.Errorf("%s: got %v and %v, want errors without the token", text, host, user)
		}
	}
}

func TestErrorsQuoteNoProxyPassword(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	text := `contexts: [{name: only, context: {cluster: c}}]
clusters: [{name: c, cluster: {server: "https://api.invalid", proxy-url: "ftp://me:hunter2@proxy.invalid"}}]`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Select(path, ""); err == nil || !strings.HasSuffix(err.Error(), "invalid 'proxy-url'") {
		t.Errorf("got %v, want an error without the URL", err)
	}
}

func TestOverriddenSettingsAreIgnored(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	text := `contexts: [{name: only, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://api.invalid", certificate-authority-data: UEVN, certificate-authority: missing, insecure-skip-tls-verify: true}}]
users: [{name: u, user: {client-certificate-data: UEVN, client-certificate: missing, client-key-data: UEVN, client-key: missing,
  token: "token\n", username: admin, auth-provider: {name: oidc}}}]`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if config, err := ForHost(path, ""); err != nil || config.Insecure || config.BearerToken != "token" {
		t.Errorf("ForHost: got %v, %v; want the embedded CA and the token", config, err)
	}
	if _, _, err := Select(path, ""); err != nil {
		t.Errorf("Select: %v", err)
	}
}
