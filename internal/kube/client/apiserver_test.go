package client_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/test/apiserver"
)

const adminToken = "secret-of-the-test"

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// writeKubeconfig writes a kubeconfig with the given fields for its cluster and its user.
func writeKubeconfig(t *testing.T, clusterFields, userFields string) string {
	t.Helper()
	return writeFile(t, "config", fmt.Sprintf(`current-context: x
contexts: [{name: x, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {%s}}]
users: [{name: u, user: {%s}}]`, clusterFields, userFields))
}

// whoami authenticates with a kubeconfig as undelete --kubeconfig does.
func whoami(t *testing.T, path string) (string, error) {
	t.Helper()
	selected, server, err := kubeconfig.Select(path, "")
	if err != nil {
		return "", err
	}
	c, err := client.ForNode(cluster.Node{API: server, Kubeconfig: path, Context: &selected})
	if err != nil {
		return "", err
	}
	defer c.Close()
	return c.Whoami(t.Context())
}

// startProxy starts an HTTP proxy that tunnels every connection to backend, and counts them.
func startProxy(t *testing.T, backend string) (url string, tunnels *atomic.Int32) {
	tunnels = new(atomic.Int32)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		tunnels.Add(1)
		server, err := net.Dial("tcp", backend)
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(conn, server) }()
		_, _ = io.Copy(server, conn)
	}))
	t.Cleanup(s.Close)
	return s.URL, tunnels
}

func TestIntegrationKubeconfigFields(t *testing.T) {
	s := apiserver.Start(t)
	ca := filepath.Join(filepath.Dir(s.Kubeconfig), "ca.crt")
	trusted, admin := fmt.Sprintf("server: %q, certificate-authority: %s", s.URL, ca), "token: "+adminToken
	// This address reaches the same server. It is not in its certificate, nor exempt from HTTPS_PROXY.
	alias := fmt.Sprintf("server: %q, certificate-authority: %s", strings.Replace(s.URL, "127.0.0.1", "0.0.0.0", 1), ca)
	proxy, tunnels := startProxy(t, strings.TrimPrefix(s.URL, "https://"))
	plugin := writeFile(t, "plugin", `#!/bin/sh
touch "$0.ran"
echo '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": {"token": "`+adminToken+`"}}'`)
	withPlugin := "exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: " + plugin + "}"

	t.Run("a host's kubeconfig runs no plugin", func(t *testing.T) {
		_, err := client.ForNode(cluster.Node{API: s.URL, Kubeconfig: writeKubeconfig(t, trusted, withPlugin)})
		if _, ran := os.Stat(plugin + ".ran"); err == nil || ran == nil {
			t.Errorf("got error %v and plugin run: %v, want an error and no run", err, ran == nil)
		}
	})
	for name, x := range map[string]struct {
		cluster, user, want string
		tunnels             int32
	}{
		"exec":                     {trusted, withPlugin, "admin", 0},
		"as":                       {trusted, admin + ", as: jane", "jane", 0},
		"tokenFile":                {trusted, "tokenFile: " + writeFile(t, "token", adminToken+"\n"), "admin", 0},
		"token with tokenFile":     {trusted, "token: old, tokenFile: " + writeFile(t, "token", adminToken), "admin", 0},
		"insecure-skip-tls-verify": {fmt.Sprintf("server: %q, insecure-skip-tls-verify: true", s.URL), admin, "admin", 0},
		"tls-server-name":          {alias + ", tls-server-name: 127.0.0.1", admin, "admin", 0},
		"wrong server name":        {trusted + ", tls-server-name: other", admin, "", 0},
		"proxy-url":                {trusted + ", proxy-url: " + proxy, admin, "admin", 1},
	} {
		t.Run(name, func(t *testing.T) {
			tunnels.Store(0)
			who, err := whoami(t, writeKubeconfig(t, x.cluster, x.user))
			if who != x.want || (err == nil) != (x.want != "") || tunnels.Load() != x.tunnels {
				t.Errorf("got user %q, %v and %d proxy connections; want %q and %d", who, err, tunnels.Load(), x.want, x.tunnels)
			}
		})
	}
	// net/http reads HTTPS_PROXY only once, so these need a process of their own. The missing tokenFile
	// makes client-go log an error.
	for owner, want := range map[string]int32{"user": 1, "host": 0} {
		t.Run("HTTPS_PROXY for a "+owner, func(t *testing.T) {
			tunnels.Store(0)
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestWhoamiProcess$")
			cmd.Env = []string{"HTTPS_PROXY=" + proxy, "TEST_OWNER=" + owner,
				"TEST_KUBECONFIG=" + writeKubeconfig(t, alias+", tls-server-name: 127.0.0.1", admin+", tokenFile: missing")}
			var stderr strings.Builder
			cmd.Stderr = &stderr
			if out, err := cmd.Output(); err != nil || stderr.Len() > 0 || tunnels.Load() != want {
				t.Errorf("got %v and %d proxy connections, want success, %d and nothing on stderr:\n%s%s", err, tunnels.Load(), want, out, &stderr)
			}
		})
	}
	t.Run("a host ignores proxy-url", func(t *testing.T) {
		tunnels.Store(0)
		c, err := client.Open(writeKubeconfig(t, trusted+", proxy-url: "+proxy, admin), "")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.Ready(t.Context()); err != nil || tunnels.Load() != 0 {
			t.Errorf("got %v and %d proxy connections, want success and none", err, tunnels.Load())
		}
	})
	t.Run("rejected token", func(t *testing.T) {
		if _, err := whoami(t, writeKubeconfig(t, trusted, "token: wrong")); cluster.ReasonOf(err) != cluster.ReasonLogin {
			t.Errorf("got %v with reason %q, want %q", err, cluster.ReasonOf(err), cluster.ReasonLogin)
		}
	})
	t.Run("lists", func(t *testing.T) { checkLists(t, s.Client(t)) })
}

// checkLists checks that the ways to list a collection agree, across several pages.
func checkLists(t *testing.T, c *client.Client) {
	const path, count = "/api/v1/namespaces/default/configmaps", 501
	for i := range count {
		body := map[string]any{"metadata": map[string]any{"name": fmt.Sprintf("c%03d", i)}, "unknown": true}
		if _, warnings, err := c.Create(t.Context(), path, body, client.WriteOptions{Manager: "test"}); err != nil || fmt.Sprint(warnings) != `[unknown field "unknown"]` {
			t.Fatalf("Create: got warnings %q and %v, want one about the unknown field", warnings, err)
		}
	}
	if names, err := c.Names(t.Context(), path); len(names) != count || names[500].Name != "default/c500" || err != nil {
		t.Errorf("Names: got %d, %v; want %d", len(names), err, count)
	}
	if n, ok, err := c.Count(t.Context(), path); n != count || !ok || err != nil {
		t.Errorf("Count = %d, %v, %v; want %d", n, ok, err, count)
	}
	if n, err := c.ReadAll(t.Context(), path); n != count || err != nil {
		t.Errorf("ReadAll = %d, %v; want %d", n, err, count)
	}
	if err := c.Canary(t.Context(), "canary", "value"); err != nil {
		t.Errorf("Canary: %v", err)
	}
}

// TestWhoamiProcess is the child process of TestIntegrationKubeconfigFields.
func TestWhoamiProcess(t *testing.T) {
	path := os.Getenv("TEST_KUBECONFIG")
	var err error
	switch os.Getenv("TEST_OWNER") {
	case "user":
		_, err = whoami(t, path)
	case "host":
		var c *client.Client
		if c, err = client.Open(path, ""); err == nil {
			_, err = c.Whoami(t.Context())
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}
