package kubeconfig

import (
	"os"
	"path/filepath"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
)

func TestWithServerKeepsTheVerifiedName(t *testing.T) {
	for settings, name := range map[string]string{
		`server: "https://lb.example:6443"`:                          "lb.example",
		`server: "https://[fd00::1]:6443"`:                           "fd00::1",
		`server: "https://10.0.0.100", tls-server-name: api.example`: "api.example",
	} {
		path := filepath.Join(t.TempDir(), "kubelet.conf")
		text := "contexts: [{name: x, context: {cluster: c, user: u}}]\nusers: [{name: u, user: {client-key: pki/key.pem}}]\nclusters: [{name: c, cluster: {" + settings + "}}]\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		changed, err := WithServer(path, "https://10.0.0.1:6443")
		if err != nil {
			t.Fatal(err)
		}
		config, err := clientcmd.Load(changed)
		if err != nil {
			t.Fatal(err)
		}
		c, user := current(config)
		if c.Server != "https://10.0.0.1:6443" || c.TLSServerName != name || user.ClientKey != filepath.Join(filepath.Dir(path), "pki/key.pem") {
			t.Errorf("%s: got\n%s\nwant the new server, the name %s and the same key", settings, changed, name)
		}
	}
}
